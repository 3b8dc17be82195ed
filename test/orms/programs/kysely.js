// Kysely with its migrator and its introspection, and better-auth on top of it, with its own migrations.
import assert from "node:assert/strict";
import { betterAuth } from "better-auth";
import { getMigrations } from "better-auth/db/migration";
import { Kysely, SqliteDialect } from "kysely";
import { Migrator } from "kysely/migration";
import { LibsqlDialect } from "kysely-libsql";
import { kyselyDialect } from "synod/database";
import { clientOf, closeAll, databases } from "./replicas.js";

// With openDatabase, the first replica has our own dialect.
const dialects = databases.map((database, i) =>
  i === 0 && database.sqlite3
    ? kyselyDialect(database, SqliteDialect)
    : new LibsqlDialect({ client: clientOf(database) }),
);
const dbs = dialects.map((dialect) => new Kysely({ dialect }));
async function up(db) {
  await db.schema.createTable("counters").ifNotExists().addColumn("n", "integer").execute();
  await db.insertInto("counters").values({ n: 0 }).execute();
}
const provider = { getMigrations: async () => ({ first: { up } }) };
const migrated = await Promise.all(
  dbs.map((db, i) => databases[i].exclusively(() => new Migrator({ db, provider }).migrateToLatest())),
);
for (const { error } of migrated) assert.ifError(error);
assert.deepEqual(
  (await dbs[0].introspection.getTables()).map(({ name }) => name),
  ["counters"],
);

const increment = (db) =>
  db.transaction().execute(async (tx) => {
    const { n } = await tx.selectFrom("counters").select("n").executeTakeFirstOrThrow();
    await tx
      .updateTable("counters")
      .set({ n: n + 1 })
      .execute();
  });
await Promise.all(Array.from({ length: 30 }, (_, i) => increment(dbs[i % 3])));
assert.deepEqual(await dbs[1].selectFrom("counters").selectAll().execute(), [{ n: 30 }]);

const options = dialects.map((dialect) => ({
  baseURL: "http://127.0.0.1",
  secret: "0123456789abcdef".repeat(2),
  database: { dialect, type: "sqlite", transaction: true },
  emailAndPassword: { enabled: true },
}));
await Promise.all(
  options.map((own, i) => databases[i].exclusively(async () => (await getMigrations(own)).runMigrations())),
);
const body = { name: "Ada", email: "ada@example.com", password: "a long secret" };
await betterAuth(options[0]).api.signUpEmail({ body });
assert.equal((await betterAuth(options[2]).api.signInEmail({ body })).user.name, "Ada");
await closeAll();

// A database moves in from Drizzle or Prisma, and out again, with its history of migrations.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { drizzle } from "drizzle-orm/sqlite-proxy";
import { migrate } from "drizzle-orm/sqlite-proxy/migrator";
import { freePorts } from "../../../../test/support/free-port.js";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { createReplica, type ReplicaOptions } from "../../../index.js";
import {
  type AnySql,
  anySql,
  column,
  driver,
  drizzleFolder,
  plainDatabase,
  prismaFolder,
} from "../../machines-for-tests.js";
import { extractDatabase } from "../extract-database.js";

const USERS = "CREATE TABLE users (credit);\nINSERT INTO users VALUES (0)";
const bonus = (amount: number) => `UPDATE users SET credit = credit + ${amount}`;
const CREDIT = "SELECT credit FROM users";

async function start(
  t: TestContext,
  migrations: string | string[],
  more: Partial<ReplicaOptions<AnySql>> = {},
) {
  const members = { 1: `127.0.0.1:${(await freePorts([1])) + 1}` };
  const replica = createReplica({
    id: 1,
    members,
    dataDir: scratchFolder(),
    machine: anySql(migrations),
    ...more,
  });
  t.after(() => replica.close());
  await replica.on("fault", () => {}).ready();
  return replica;
}

async function extracted(replica: Awaited<ReturnType<typeof start>>): Promise<string> {
  const folder = scratchFolder();
  await writeFile(join(folder, "backup"), (await replica.snapshot()).pieces);
  await replica.close();
  await extractDatabase(join(folder, "backup"), join(folder, "app.db"), { driver });
  return join(folder, "app.db");
}

function rowsIn(path: string, sql: string): object[] {
  const db = plainDatabase(path);
  try {
    return db
      .prepare(sql)
      .all()
      .map((row) => ({ ...row }));
  } finally {
    db.close();
  }
}

/** Runs Drizzle's own migrator. */
async function migrateFile(path: string, migrationsFolder: string): Promise<void> {
  const file = plainDatabase(path);
  const db = drizzle(async (sql, values, method) => {
    const statement = file.prepare(sql);
    if (method !== "run") return { rows: statement.all(...values).map(Object.values) };
    statement.run(...values);
    return { rows: [] };
  });
  await migrate(db, async (statements) => file.exec(statements.join(";")), { migrationsFolder }).finally(() =>
    file.close(),
  );
}

test("Drizzle's migrator and a cluster take turns, and each migration runs once", async (t) => {
  const first = { "1000_init": USERS, "2000_bonus": bonus(1) };
  const second = { ...first, "3000_bonus": bonus(10) };
  const third = { ...second, "4000_bonus": bonus(100) };
  const path = join(scratchFolder(), "app.db");
  await migrateFile(path, drizzleFolder(first));
  const out = await extracted(await start(t, drizzleFolder(second), { restore: path }));
  await migrateFile(out, drizzleFolder(third));
  assert.deepEqual(column(rowsIn(out, CREDIT)), [111]);
  const again = await start(t, drizzleFolder({ ...third, "5000_bonus": bonus(1000) }), { restore: out });
  assert.deepEqual(column(await again.queries.all(CREDIT)), [1111]);
});

test("an extracted file has Prisma's table, with the present names, and nothing of ours", async (t) => {
  const dataDir = scratchFolder();
  await (await start(t, prismaFolder({ "1_old": USERS }), { dataDir })).close();
  const windows = USERS.replace("\n", "\r\n");
  const out = await extracted(await start(t, prismaFolder({ "1_init": windows }), { dataDir }));
  assert.deepEqual(rowsIn(out, "SELECT migration_name, checksum FROM _prisma_migrations WHERE finished_at"), [
    { migration_name: "1_init", checksum: createHash("sha256").update(USERS).digest("hex") },
  ]);
  const tables = rowsIn(out, "SELECT name FROM sqlite_schema WHERE type = 'table' ORDER BY name");
  assert.deepEqual(column(tables), ["_prisma_migrations", "users"]);
});

test("a file is refused unless its migrations are the program's first ones", async (t) => {
  const refusal = (message: RegExp) => ({ code: "BAD_BACKUP", message });
  for (const folderOf of [prismaFolder, drizzleFolder]) {
    const restore = await extracted(await start(t, folderOf({ "1_init": USERS, "3_bonus": bonus(1) })));
    await assert.rejects(
      start(t, folderOf({ "1_init": USERS, "2_merged": bonus(10), "3_bonus": bonus(1) }), { restore }),
      refusal(/it has migration 3_bonus, but not migration 2_merged, which comes before that/),
    );
    await assert.rejects(
      start(t, [USERS, bonus(10), bonus(1)], { restore }),
      refusal(/it has migration 3, but not migration 2/),
    );
    await assert.rejects(
      start(t, folderOf({ "1_init": USERS, "2_other": bonus(10) }), { restore }),
      refusal(/it has another migration in place of 2_other/),
    );
    const renamed = await start(t, folderOf({ "1_init": USERS, "2_gift": bonus(1), "4_more": bonus(10) }), {
      restore,
    });
    assert.deepEqual(column(await renamed.queries.all(CREDIT)), [11]);
  }
  const restore = await extracted(await start(t, [USERS, bonus(1)]));
  await assert.rejects(
    start(t, [USERS, bonus(10), bonus(1)], { restore }),
    refusal(/migration 2 comes before migration 3/),
  );
});

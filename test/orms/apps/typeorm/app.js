// The application with TypeORM.
import assert from "node:assert/strict";
import { database } from "./database.js";
import { migrate, source } from "./guide.js";

export const DUPLICATE = { name: "QueryFailedError", code: "SQLITE_CONSTRAINT" };

const differences = async () =>
  (await source.driver.createSchemaBuilder().log()).upQueries.map(({ query }) => query);

async function generateAndRun(name, edit) {
  // Another replica's migration must not fall between the queries that read the schema.
  const statements = (await database.exclusively(differences)).map(edit);
  const up = async (runner) => {
    for (const sql of statements) await runner.query(sql);
  };
  source.migrations.push({ name, up });
  await migrate();
}

export const create = () =>
  generateAndRun("first1700000000001", (sql) => sql.replace("text NOT NULL", "text"));
export const rebuild = () => generateAndRun("second1700000000002", (sql) => sql);
export const isRebuilt = async () => (await differences()).length === 0;
export const rows = (sql) => source.query(sql);
export const remove = async (name) => (await source.manager.delete("users", { name })).affected;
export const add = (name, pause) =>
  source.transaction(async (outer) => {
    const user = await outer.save("users", { name });
    await pause();
    await outer.transaction((inner) => inner.save("pets", { user }));
  });

export async function tryCarelessly() {
  source.migrations.push({ name: "failing1700000000003", up: (runner) => runner.query("SELEKT") });
  await assert.rejects(migrate(), /syntax error/);
  source.migrations.pop();
  assert.deepEqual(await rows("PRAGMA foreign_keys"), [{ foreign_keys: 1 }]);
  for (const sql of ["BEGIN", "PRAGMA foreign_keys = OFF"]) await assert.rejects(rows(sql), /query runner/);
  await rows("CREATE TABLE notes (text)");
  for (const [i, verb] of ["INSERT", "\n  insert", "INSERT OR IGNORE", "/* a */ REPLACE"].entries())
    assert.equal(await rows(`${verb} INTO notes VALUES ('returning')`), i + 1);
  assert.deepEqual(await rows("insert into notes select 1 where 0 returning text"), []);
  await rows("DROP TABLE notes");
}

// The option `fileName`, on each driver that takes a file name.
import assert from "node:assert/strict";
import { resolve } from "node:path";
import { type TestContext, test } from "node:test";
import { connectDatabase, openDatabase, type ReplicatedDatabase } from "./index.js";
import { Pool, query } from "./program/sqlite3/pool.js";

const REFUSED = { code: "SQLITE_CANTOPEN", message: /other\.db cannot be opened.*fileName is .*app\.db/ };

function open(t: TestContext, fileName?: string): ReplicatedDatabase {
  const database = openDatabase({ dataDir: ":memory:", fileName });
  t.after(() => database.close());
  return database;
}

function openFile({ sqlite3 }: Pick<ReplicatedDatabase, "sqlite3">, name: string): Promise<void> {
  return new Promise((onOpen, reject) => {
    new sqlite3.Database(name, (error) => (error === null ? onOpen() : reject(error)));
  });
}

test("with fileName, every driver refuses another file, and our adapters need no name", async (t) => {
  const database = open(t, "app.db");
  const client = connectDatabase({
    urls: ["http://127.0.0.1:1"],
    authToken: "a".repeat(16),
    fileName: "app.db",
  });
  t.after(() => client.close());
  for (const each of [database, client]) {
    await assert.rejects(openFile(each, "other.db"), REFUSED);
    await openFile(each, resolve("app.db"));
  }
  assert.throws(() => new database.betterSqlite3("other.db"), REFUSED);
  assert.throws(() => new database.betterSqlite3(), { code: "SQLITE_CANTOPEN" });
  assert.ok(new database.betterSqlite3("./folder/../app.db").open);
  assert.deepEqual((await query(new Pool(database).take(), "SELECT 1 AS a")).rows, [{ a: 1 }]);
  assert.throws(() => open(t, ""), /fileName must be/);
});

test("without fileName, a second name works, and raises one warning", async (t) => {
  const { mock } = t.mock.method(process, "emitWarning", () => {});
  const database = open(t);
  await assert.rejects(openFile(database, ":memory:"), /private database/);
  await query(new Pool(database).take(), "SELECT 1");
  for (const name of ["app.db", "./app.db"]) await openFile(database, name);
  assert.equal(mock.callCount(), 0);
  for (const name of ["other.db", "third.db"]) assert.ok(new database.betterSqlite3(name).open);
  assert.equal(mock.callCount(), 1);
  assert.match(String(mock.calls[0]!.arguments[0]), /app\.db and .*other\.db .*fileName/);
});

// The same calls must give the same values, errors and order on the package `sqlite3` and on `database.sqlite3`.
import assert from "node:assert/strict";
import { once } from "node:events";
import sqlite3 from "sqlite3";
import { database } from "./database.js";

const NUMBERS = [0, -0, 1.5, 2 ** 31 - 1, 2 ** 31, -(2 ** 31), Number.NaN, Number.POSITIVE_INFINITY];
const OTHERS = [
  null,
  undefined,
  true,
  "",
  "ü\0😀",
  Buffer.of(),
  Buffer.of(0, 255),
  new Date(5),
  /a/g,
  {},
  [1],
];
const INSERT = "INSERT INTO t (a) VALUES (?)";
const CALLS = [
  ["exec", "CREATE TABLE t (id INTEGER PRIMARY KEY, a UNIQUE CHECK (a <> 0)); -- end"],
  ["get", "SELECT *, changes(), last_insert_rowid() FROM pragma_foreign_keys"],
  ...[...NUMBERS, ...OTHERS].map((value) => ["get", "SELECT ?1 AS value, typeof(?1) AS type", [value]]),
  ...[[], [1], [1, 2], [1, 2, 3], [1, 2, undefined], [[1], 2], [new Date(1)], [Buffer.of(1)]].map(
    (values) => ["all", "SELECT ? AS a, ? AS b", ...values],
  ),
  ...[{ $a: 1, ":b": 2 }, { a: 1 }, { 2: 5 }, { 3: 5 }, { $c: undefined }, [1, 2]].map((values) => [
    "all",
    "SELECT $a, :b",
    values,
  ]),
  ...[1, 2, 2, 0].map((value) => ["run", INSERT, value]),
  ["run", "INSERT INTO t VALUES ('text', 9)"],
  ["run", "UPDATE t SET a = a + 10; DELETE FROM t"],
  ["run", "SELECT 1"],
  ["get", "INSERT INTO t (a) VALUES (3), (4) RETURNING a"],
  ["get", "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i FROM n"],
  ["get", "SELECT 1 AS a, 9223372036854775807 AS a"],
  ...["get", "all", "map"].flatMap((method) =>
    ["* FROM t", "*, 7 AS b FROM t", "* FROM t WHERE 0", "* FROM nowhere", "'open", "json('x')"].map(
      (rest) => [method, `SELECT ${rest}`],
    ),
  ),
  ...[
    "COMMIT",
    "ROLLBACK",
    "BEGIN",
    "BEGIN",
    "SAVEPOINT a",
    "DELETE FROM t",
    "RELEASE b",
    "ROLLBACK TO a",
    "END",
  ].map((sql) => ["run", sql]),
  ["exec", "CREATE TEMP TABLE x AS SELECT * FROM t; SELEKT; DROP TABLE x"],
  ["all", "SELECT * FROM x"],
  ["exec", ""],
];
const OF_STATEMENT = [
  ["get"],
  ["get"],
  ["reset"],
  ["get"],
  ["get", 3],
  ["get"],
  ["get"],
  ["all"],
  ["bind", 0],
  ["all"],
];

function call(target, method, ...values) {
  return new Promise((resolve) =>
    target[method](...values, function (error, ...results) {
      if (error) resolve([values, error.message, error.code, error.errno]);
      else resolve([values, results, method === "run" && [this.lastID, this.changes, this.sql]]);
    }),
  );
}

async function outcomesOf({ Database, OPEN_READONLY }) {
  const db = new Database("synod");
  const seen = [db.open];
  await once(db, "open");
  for (const each of CALLS) seen.push(await call(db, ...each));
  const statement = db.prepare("SELECT * FROM t WHERE id > ?", 1);
  for (const each of OF_STATEMENT) seen.push(await call(statement, ...each));
  seen.push(
    await call(statement, "finalize"),
    await call(statement, "all"),
    await call(db, "prepare", "SELEKT"),
  );
  const reader = new Database("synod", OPEN_READONLY);
  seen.push(await call(reader, "run", INSERT, 5), await call(reader, "close"));
  seen.push(String(await once(db.exec("SELEKT"), "error")));
  const note = (...results) => seen.push(results);
  await new Promise((resolve) =>
    db.serialize(() => {
      const insert = db.run("BEGIN").prepare(INSERT);
      for (const value of "abc") insert.run(value);
      insert
        .finalize()
        .run("COMMIT")
        .each("SELECT * FROM t", note, (_, count) => resolve(note(count)));
    }),
  );
  await call(db, "wait");
  await call(db, "get", "SELECT 1");
  db.run(INSERT, "last", () => db.get("SELECT count(*) FROM t", note));
  seen.push(await call(db, "close"), db.open, await call(db, "all", "SELECT 1"));
  return seen;
}

assert.deepEqual(await outcomesOf(database.sqlite3.verbose()), await outcomesOf(sqlite3));
await database.close();

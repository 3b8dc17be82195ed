// Each statement also runs on a connection, so all of them are valid SQL.
import assert from "node:assert/strict";
import { test } from "node:test";
import { connectForTests } from "./connection-for-tests.js";
import { functionsInSchema } from "./schema-functions.js";

const VIEW = "CREATE VIEW v AS";
const TRIGGER = "CREATE TRIGGER r AFTER UPDATE OF a, match ON t";
const CASES: readonly (readonly [sql: string, names: string])[] = [
  [
    "CREATE TABLE hex (a hex(3), b big hex(1, 2) REFERENCES hex(a) ON DELETE SET NULL MATCH FULL, c hex(1))",
    "",
  ],
  ["CREATE TABLE u (like, current_time, PRIMARY KEY (like) ON CONFLICT FAIL, UNIQUE (like))", ""],
  ['CREATE TABLE u (a CHECK ("HEX" /* ( */ (a)), b DEFAULT ([abs](1)), c AS (`trim`(a)))', "hex abs trim"],
  [
    "CREATE TABLE u (a DEFAULT CURRENT_TIME, b DEFAULT (current_date), c DEFAULT 'f(1)')",
    "current_time current_date",
  ],
  ["CREATE TABLE u AS SELECT hex(1)", ""],
  ["CREATE VIRTUAL TABLE hex USING fts5(a)", ""],
  ["CREATE TEMP VIEW v AS SELECT hex(1)", ""],
  ['CREATE TABLE IF NOT EXISTS "temp".u (a CHECK (hex(a)))', ""],
  ["CREATE TEMP TRIGGER r AFTER INSERT ON t BEGIN SELECT hex(1); END", ""],
  ["CREATE VIEW temp AS SELECT hex(1)", "hex"],
  ["ALTER TABLE t ADD b abs(3) AS (hex(a))", "hex"],
  ["ALTER TABLE t ADD CONSTRAINT abs CHECK (hex(a))", "hex"],
  ["ALTER TABLE temp.own ADD b AS (hex(a))", ""],
  ["CREATE UNIQUE INDEX i ON t(match, hex(a) DESC) WHERE a NOT GLOB 'x'", "hex glob"],
  ["CREATE VIEW f(a) AS WITH g(a) AS (SELECT 1), h(a) AS MATERIALIZED (VALUES (k())) SELECT 1", "k"],
  [
    `${VIEW} SELECT (WITH g(a) AS NOT MATERIALIZED (SELECT 1), h(a) AS (SELECT 1) SELECT k() AS materialized)`,
    "k",
  ],
  [`${VIEW} SELECT CAST(f(a) AS big g(3)), NOT match, t.like, t.current_time, 1 AS glob FROM t regexp`, "f"],
  [
    `${VIEW} SELECT a->'x', a->>'y', 1. LIKE a, 1.5 GLOB a, x'00' REGEXP a, match MATCH (a)`,
    "-> ->> like glob regexp match",
  ],
  [`${VIEW} SELECT CASE WHEN (a) THEN (1) END LIKE 1, a COLLATE nocase GLOB 1, a IN (1)`, "like glob"],
  [`${VIEW} SELECT a IS DISTINCT FROM f(1), g(2) FROM x(h(1)) AS y JOIN (z(1), t) ON k(1), w(1)`, "f g h k"],
  [
    `${VIEW} SELECT f() FILTER (WHERE g()) OVER (w PARTITION BY (h())) FROM t WINDOW w AS (ORDER BY k())`,
    "f g h k",
  ],
  [`${VIEW} SELECT filter(1) FROM t JOIN t USING (a) GROUP BY (f()) LIMIT (1) OFFSET (g())`, "filter f g"],
  [`${TRIGGER} WHEN f() BEGIN INSERT INTO hex(a) VALUES (g()); SELECT h(), RAISE(IGNORE); END`, "f g h"],
  [
    `${TRIGGER} BEGIN UPDATE t SET current_time = f(), (a, b) = (g(), 1); DELETE FROM t WHERE h(); END`,
    "f g h",
  ],
  [`${TRIGGER} BEGIN INSERT INTO t(a) SELECT 1 AS a ON CONFLICT (f(a)) DO UPDATE SET a = g(); END`, "f g"],
  ["INSERT INTO t (a) VALUES (hex(1))", ""],
];
const SETUP = ["CREATE TABLE t (a, match)", "CREATE TEMP TABLE own (a)"];

test("the functions that a statement stores are found, and refused if they are barred", () => {
  const run = connectForTests();
  for (const sql of SETUP) run(sql);
  for (const [sql, names] of CASES) {
    const found = functionsInSchema(sql);
    assert.equal([...found].join(" "), names, sql);
    run("BEGIN");
    for (const name of found)
      assert.throws(() => run(sql, new Map([[name, "not here"]])), { message: "not here" }, sql);
    // This would fail if a refused statement had taken effect.
    run(sql, new Map([[found.has("hex") ? "other" : "hex", "not here"]]));
    run("ROLLBACK");
  }
});

test("what belongs to a temporary table may use barred functions", () => {
  const run = connectForTests();
  for (const sql of [
    ...SETUP,
    "CREATE INDEX i ON own (hex(a))",
    "ALTER TABLE own ADD b AS (hex(a))",
    "CREATE TRIGGER r AFTER INSERT ON own BEGIN SELECT hex(1); END",
  ])
    assert.doesNotThrow(() => run(sql, new Map([["hex", "not here"]])), sql);
});

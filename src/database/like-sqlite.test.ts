// Each story runs on a stream and on a connection of native SQLite, and must give the same rows and errors. Between its
// statements, another stream with other settings uses the same connections.
import assert from "node:assert/strict";
import { test } from "node:test";
import { plainDatabase } from "../sqlite/machines-for-tests.js";
import { numbers, onCluster } from "./cluster-for-tests.js";

const COUNTERS = "SELECT changes(), total_changes(), last_insert_rowid()";

/** One statement in each line, or between two bars. */
const STORIES: Readonly<Record<string, string>> = {
  values: `SELECT 9223372036854775807, -1.5, 1e999, '', 'ü😀', x'', x'00ff', NULL, length(zeroblob(99999))
    SELECT length(group_concat(i)), length(json_group_array(i)) FROM ${numbers(9000)}
    SELECT datetime(1700000000, 'unixepoch', 'localtime'), datetime('2024-07-01 12:00', 'utc')
    SELECT 'a' LIKE '${"%".repeat(99)}' | SELECT "nothing" | SELEKT | SELECT abs(-9223372036854775808)
    CREATE TABLE g (n, wide AS (printf('%.*c', n, 'x'))) | INSERT INTO g VALUES (50000) | SELECT length(wide) FROM g`,
  counters: `INSERT INTO t (a) VALUES (1), (2), (3) | ${COUNTERS} | CREATE TABLE log (n) | ${COUNTERS}
    INSERT INTO log VALUES (changes()), (last_insert_rowid()) | SELECT * FROM log | DELETE FROM t WHERE 0 | ${COUNTERS}
    CREATE TRIGGER tr AFTER DELETE ON t BEGIN UPDATE log SET n = 0; INSERT INTO log VALUES (changes()); END
    WITH x AS (SELECT 1) DELETE FROM t WHERE a IN x RETURNING * | ${COUNTERS} | SELECT * FROM log
    BEGIN | ${COUNTERS} | INSERT INTO t (a) VALUES (2) | ${COUNTERS} | INSERT INTO t (a) VALUES (9) | ROLLBACK | ${COUNTERS}`,
  conflicts: `INSERT OR FAIL INTO t (a) VALUES (1), (2), (1), (3) | SELECT * FROM t | BEGIN | INSERT INTO t (a) VALUES (4)
    INSERT OR ROLLBACK INTO t (a) VALUES (1) | COMMIT | ROLLBACK | SELECT * FROM t`,
  transactions: `; /* x */ begin exclusive transaction "a b"; | BEGIN | END TRANSACTION | BEGIN NOW | RELEASE a
    SAVEPOINT [a;] | INSERT INTO t (a) VALUES (1) | SAVEPOINT b | DROP TABLE t | ROLLBACK TO b | RELEASE 'A;' | COMMIT
    CREATE TABLE c (p REFERENCES t DEFERRABLE INITIALLY DEFERRED) | INSERT INTO c VALUES (7) | BEGIN | VACUUM
    INSERT INTO c VALUES (7) | COMMIT | INSERT INTO t VALUES (7, 7) | COMMIT | SELECT * FROM c, t`,
  "temporary objects": `CREATE TEMP TABLE seen (a) | INSERT INTO seen VALUES (0)
    CREATE TEMP TRIGGER tr AFTER INSERT ON t BEGIN INSERT INTO seen VALUES (new.a); END
    INSERT INTO t (a) VALUES (1) | BEGIN | INSERT INTO t (a) VALUES (2) | ROLLBACK | SELECT * FROM seen | ${COUNTERS}
    DROP TRIGGER tr | DROP TABLE seen | SELECT * FROM seen | CREATE TABLE temp.t (b) | SELECT * FROM t | DROP TABLE t
    BEGIN | CREATE TEMP VIEW v AS SELECT 5 | COMMIT | SELECT * FROM v, t`,
  pragmas: `PRAGMA encoding | PRAGMA page_size | PRAGMA user_version = 4 | PRAGMA user_version | PRAGMA table_info(t)
    PRAGMA recursive_triggers | PRAGMA case_sensitive_like = ON | SELECT 'a' LIKE 'A' | PRAGMA secure_delete = FAST
    PRAGMA secure_delete | PRAGMA busy_timeout = 50 | PRAGMA query_only = 1 | DELETE FROM t | PRAGMA query_only = 0
    CREATE TABLE c (p REFERENCES t) | BEGIN | PRAGMA foreign_keys = OFF | INSERT INTO c VALUES (1) | COMMIT
    PRAGMA defer_foreign_keys = ON | BEGIN | INSERT INTO c VALUES (1) | ROLLBACK | PRAGMA defer_foreign_keys
    PRAGMA foreign_keys = OFF | INSERT INTO c VALUES (1) | PRAGMA foreign_key_check | PRAGMA nonsense = 1`,
  schemas: `SELECT * FROM t | ALTER TABLE t ADD b DEFAULT 2 | INSERT INTO t (a) VALUES (1) | SELECT * FROM t
    SELECT * FROM t UNION SELECT 1, 2, 3 | CREATE VIEW v AS SELECT 1 | SELECT * FROM v | DROP VIEW v
    CREATE VIEW v AS SELECT 2 | SELECT * FROM v | CREATE TABLE _synod (_rowid_) | SELECT name FROM sqlite_schema`,
  upkeep: `INSERT INTO t (a) SELECT printf('%500d', i) FROM ${numbers(500)} | PRAGMA optimize = 0x10002
    SELECT tbl FROM sqlite_stat1 | DELETE FROM t WHERE id > 5 | ANALYZE | REINDEX | VACUUM
    PRAGMA freelist_count | SELECT * FROM sqlite_stat1 | PRAGMA integrity_check`,
  "virtual tables": `CREATE VIRTUAL TABLE f USING fts5(a, b) | INSERT INTO f VALUES ('x y', 'z'), ('z', 'x x')
    SELECT rowid, highlight(f, 0, '[', ']') FROM f('x') ORDER BY rank | DELETE FROM f WHERE rowid = 1
    SELECT rowid FROM f('x') | CREATE VIRTUAL TABLE r USING rtree(id, low, high) | INSERT INTO r VALUES (1, 2, 3)
    SELECT * FROM r WHERE low < 5 | VACUUM | ALTER TABLE f RENAME TO h | DROP TABLE r | PRAGMA integrity_check`,
};

for (const [name, story] of Object.entries(STORIES)) {
  test(`a stream is like a native connection: ${name}`, () =>
    onCluster(async ({ client }) => {
      const native = plainDatabase();
      const stream = client.stream();
      const other = client.stream();
      await other.execute("PRAGMA reverse_unordered_selects = ON");
      const runNatively = async (sql: string): Promise<unknown> => {
        const statement = native.prepare(sql);
        statement.setReadBigInts!(true);
        return statement.all().map((row) => Object.values(row as object));
      };
      for (const sql of ["CREATE TABLE t (id INTEGER PRIMARY KEY, a UNIQUE)", ...story.split(/\n| \| /)]) {
        const expected = await runNatively(sql).catch((error: Error) => error.message);
        const found = await stream.execute(sql).then(
          ({ rows }) => rows,
          (error: Error) => error.message.replace(/ If you cannot change the SQL.*/, ""),
        );
        assert.deepEqual({ sql, outcome: found }, { sql, outcome: expected });
        assert.deepEqual((await other.execute("SELECT 'a' LIKE 'A', total_changes()")).rows, [[1n, 0n]]);
      }
      native.close();
    }));
}

// One connection on files in memory, with what no client can arrange: a failure or an interruption at a chosen moment.
import assert from "node:assert/strict";
import { test } from "node:test";
import { noSpace } from "../../base/no-space.js";
import { Random } from "../../base/random.js";
import { NO_ARGUMENTS } from "../../sql/queries/arguments.js";
import { orError, SqlError } from "../../sql/queries/sql-error.js";
import { FIRST_ID } from "../blocks/blocks.js";
import { Overlay } from "../blocks/changes/overlay.js";
import { ScratchFile } from "../blocks/files/scratch-file.js";
import { PAGE_SIZES } from "../blocks/sizes.js";
import { type Conditions, Connection } from "./connection.js";
import { Engine } from "./engine.js";
import { sqliteModule } from "./sqlite-module.js";
import { NEW_STREAM } from "./stream-values.js";
import { Draft } from "./views.js";

const STOP = new SqlError("SQLITE_INTERRUPT", "stop");
const FULL_DISK = {
  openTemporary(): never {
    throw noSpace("the disk of this test");
  },
};

/** On an empty database. */
function connect(seed = 1) {
  const random = new Random(seed);
  const engine = new Engine(sqliteModule(), {
    wallNow: () => Date.UTC(2031, 4, 6, 7, 8, 9),
    fillRandom: (bytes) => bytes.set(bytes.map(() => random.below(256))),
    openScratch: () => new ScratchFile(FULL_DISK, PAGE_SIZES),
  });
  const source = { readBlock: () => assert.fail("the base has no block") };
  const draft = new Draft(
    `draft ${seed}`,
    new Overlay(source, { id: FIRST_ID, size: 0, version: 0 }, FULL_DISK, PAGE_SIZES),
  );
  const connection = new Connection(engine, draft, false);
  connection.lend(draft, NEW_STREAM);
  const run = (sql: string, interruption: Conditions["interruption"] = () => null) =>
    connection.execute(
      { ...NO_ARGUMENTS, sql, wantsRows: true },
      { mode: "ordinary", mostBytes: 1 << 20, interruption },
    ).rows;
  return { engine, draft, connection, run };
}

test("time and chance come from the host", () => {
  const [first, same, other] = [1, 1, 2].map((seed) => connect(seed).run("SELECT datetime(), random()")[0]!);
  assert.equal(first![0], "2031-05-06 07:08:09");
  assert.deepEqual(first, same);
  assert.notDeepEqual(first, other);
});

test("engine stale cache: the cache is dropped when another state has the same change counter", () => {
  const one = connect(1);
  const other = connect(2);
  one.run("CREATE TABLE t AS SELECT 'lost' AS a");
  other.run("CREATE TABLE t AS SELECT 'kept' AS a");
  one.connection.lend(other.draft, NEW_STREAM);
  assert.deepEqual(one.run("SELECT a FROM t"), [["kept"]]);
});

test("engine small stack: a chain of 990 triggers runs", () => {
  const { engine, run } = connect();
  const { emscripten_stack_get_current: top } = engine.instance.api as unknown as Record<
    string,
    () => number
  >;
  // On a stack that is too small, the rest might never end.
  assert.ok(top!() > 8 << 20);
  run("BEGIN");
  run("CREATE TABLE t0 (a)");
  for (let i = 1; i <= 990; i += 1) {
    run(`CREATE TABLE t${i} (a)`);
    run(`CREATE TRIGGER r${i} AFTER INSERT ON t${i - 1} BEGIN INSERT INTO t${i} VALUES (new.a + 1); END`);
  }
  run("INSERT INTO t0 VALUES (0)");
  assert.deepEqual(run("SELECT a FROM t990"), [[990n]]);
});

test("engine unwinding: the exception of a file becomes an error of SQLite, and earlier commits stay", () => {
  const { engine, draft, connection, run } = connect();
  run("CREATE TABLE t AS SELECT 1 AS a");
  assert.throws(() => run("INSERT INTO t VALUES (zeroblob(2e7))"), { code: "SQLITE_FULL" });
  assert.equal(connection.isReusable, false);
  connection.close();
  assert.deepEqual(
    new Connection(engine, draft, false).handle.rows("SELECT * FROM t, pragma_integrity_check"),
    [[1n, "ok"]],
  );
});

test("engine stale memory: values are right after the memory has grown", () => {
  const { run } = connect();
  assert.doesNotThrow(() =>
    assert.deepEqual(run("SELECT substr(hex(zeroblob(1e7)) || 'end', -4)"), [["0end"]]),
  );
});

test("engine late interruption: a statement that has committed does not fail", () => {
  const { draft, run } = connect();
  run("CREATE TABLE t (a)");
  // The instructions of a cached statement add up, so SQLite asks at the end of some of these.
  for (let i = 0; i < 1000; i += 1) {
    const { commits } = draft;
    assert.deepEqual(
      orError(() => run("INSERT INTO t VALUES (1)", () => (draft.commits > commits ? STOP : null))),
      [],
    );
  }
});

test("engine endless instruction: a scan within one instruction is interrupted", () => {
  const { run } = connect();
  run("CREATE TABLE t AS SELECT zeroblob(3000)");
  for (let i = 0; i < 8; i += 1) run("INSERT INTO t SELECT * FROM t");
  for (const sql of ["SELECT count(*) FROM t", "PRAGMA quick_check"]) {
    run("PRAGMA shrink_memory");
    assert.throws(() => run(sql, () => STOP), STOP);
  }
  assert.deepEqual(run("SELECT count(*) FROM t"), [[256n]]);
});

// The pinned SQLite forgets a ranking that is rolled back, so no query could show this.
test("engine kept ranking: a connection that has configured a virtual table serves no other stream", () => {
  const { engine, draft, run } = connect();
  run("CREATE VIRTUAL TABLE f USING fts5(a)");
  const connection = new Connection(engine, draft, false);
  connection.lend(draft, NEW_STREAM);
  const isReusableAfter = (write: string): boolean => {
    for (const sql of ["BEGIN", write, "ROLLBACK"])
      connection.execute(
        { ...NO_ARGUMENTS, sql, wantsRows: false },
        { mode: "ordinary", mostBytes: 0, interruption: () => null },
      );
    return connection.isReusable;
  };
  assert.equal(isReusableAfter("INSERT INTO f VALUES ('x')"), true);
  assert.equal(isReusableAfter("INSERT INTO f (f, rank) VALUES ('rank', 'bm25(9)')"), false);
});

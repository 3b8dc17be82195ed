// `database.sqlite3` on simulated replicas: what a connection does after faults that a local file does not have.
// test/orms/large/sqlite3.js compares the rest with the package itself.
import assert from "node:assert/strict";
import { test } from "node:test";
import { promisify } from "node:util";
import { onCluster, type SqlReplica, TIMEOUTS } from "./cluster-for-tests.js";
import { sqlite3Of } from "./program/sqlite3/module.js";
import { query } from "./program/sqlite3/pool.js";

const TABLE = "CREATE TABLE t (a)";
const INSERT = "INSERT INTO t VALUES (1)";
const COPY = ["CREATE TABLE spare (a)", "INSERT INTO spare SELECT a FROM `t`;"];
const COPY_BACK = ["DROP TABLE t", TABLE, "INSERT INTO t SELECT a FROM spare", "DROP TABLE spare"];
const BUSY = { code: "SQLITE_BUSY", errno: 5 };

function connect({ program }: SqlReplica, filename = "synod") {
  const db = new (sqlite3Of(program).Database)(filename, () => {});
  /** Resolves with the rows of the last. */
  const run = async (...statements: string[]): Promise<unknown> => {
    let rows: unknown;
    for (const sql of statements) ({ rows } = await query(db, sql));
    return rows;
  };
  return { db, run };
}

test("a connection outlasts a lost commit with its pragmas, and reports the loss of its temporary tables once", () =>
  onCluster(async (one, other, cluster) => {
    const { run } = connect(one);
    await run(TABLE, "PRAGMA recursive_triggers = ON", "CREATE TEMP TABLE x (a)", "BEGIN", INSERT);
    cluster.isolate(one.id);
    await other.client.execute("INSERT INTO t VALUES (2)");
    cluster.heal();
    await assert.rejects(run("COMMIT"), BUSY);
    await run("ROLLBACK", "PRAGMA foreign_keys = ON");
    await assert.rejects(run(INSERT), /lost its temporary tables.*create them again/);
    assert.deepEqual(await run("SELECT * FROM t, pragma_recursive_triggers, pragma_foreign_keys"), [
      { a: 2, recursive_triggers: 1, foreign_keys: 1 },
    ]);
  }));

test("lasting begin forgotten: if BEGIN gets no lock, the statements behind it fail", () =>
  onCluster(async (one, _other, cluster) => {
    const { run } = connect(one);
    await run(TABLE);
    for (const begin of ["BEGIN", "SAVEPOINT a"]) {
      cluster.isolate(one.id);
      await run(begin);
      await assert.rejects(run(INSERT), BUSY);
      cluster.heal();
      for (const sql of [INSERT, "COMMIT"]) await assert.rejects(run(sql), BUSY);
    }
    assert.deepEqual(await run("SELECT * FROM t"), []);
  }));

test("an idle transaction frees the lock, and can be unwound by its savepoints; exclusive work may pause", () =>
  onCluster(async (one, other, cluster) => {
    const { run } = connect(one);
    await run("SAVEPOINT a", TABLE, "SAVEPOINT b");
    await other.client.execute(TABLE);
    await run("ROLLBACK TO b", "RELEASE b");
    for (const sql of [INSERT, "RELEASE a"]) await assert.rejects(run(sql), /idleTransactionMs/);
    await one.exclusively(async () => {
      await run("BEGIN", INSERT);
      await cluster.sleep(2 * TIMEOUTS.idleTransactionMs);
      await run("COMMIT", "BEGIN", INSERT);
    });
    assert.deepEqual(await other.client.rows("DELETE FROM t RETURNING a"), [[1n]]);
  }));

test("neither a refused COMMIT nor a script that fails before its own leaves a transaction open", () =>
  onCluster(async (one, other) => {
    const { db, run } = connect(one);
    await run("PRAGMA foreign_keys = ON", TABLE);
    await run("CREATE TABLE late (id PRIMARY KEY, up REFERENCES late DEFERRABLE INITIALLY DEFERRED)");
    await assert.rejects(run("BEGIN", "INSERT INTO late VALUES (1, 2)", "COMMIT"), /FOREIGN KEY/);
    await assert.rejects(promisify(db.exec.bind(db))(`BEGIN; ${INSERT}; ${TABLE}; COMMIT`), /already exists/);
    await run(INSERT);
    assert.deepEqual(await other.client.rows("SELECT * FROM t"), [[1n]]);
  }));

test("after a kill that meets a statement's own error, the next statements report the kill", () =>
  onCluster(async (one) => {
    const { run } = connect(one);
    const { chain, openWork } = one.sessions.context;
    await run("CREATE TABLE t (a NOT NULL)", "BEGIN", INSERT);
    const confirm = chain.confirm.bind(chain);
    chain.confirm = (links) => {
      chain.confirm = confirm;
      void openWork.kill(openWork.list()[0]!.id);
      return confirm(links);
    };
    await assert.rejects(run("INSERT INTO t VALUES (NULL)"), /NOT NULL/);
    for (const sql of [INSERT, "COMMIT"]) await assert.rejects(run(sql), { code: "SQLITE_INTERRUPT" });
  }));

test("a rebuild without a transaction makes other writers wait, or else keeps the original", () =>
  onCluster(async (one, other) => {
    const { run } = connect(one);
    await run(TABLE, INSERT, ...COPY);
    await Promise.all([one.client.execute(INSERT), other.client.execute(INSERT), run(...COPY_BACK)]);
    await run(...COPY);
    await other.client.execute(INSERT);
    await assert.rejects(run("SELECT 1", ...COPY_BACK), /t is not dropped.*drop spare/);
    assert.deepEqual(await run("SELECT count(*) AS n FROM t"), [{ n: 4 }]);
  }));

test("a rebuild notices a write to the original on its own connection, and allows those to the copy", () =>
  onCluster(async (one) => {
    const { run } = connect(one);
    await run(TABLE, COPY[0]!, INSERT, COPY[1]!, INSERT);
    await assert.rejects(run("DROP TABLE t"), /t is not dropped/);
    await run(
      "DROP TABLE spare",
      ...COPY,
      "UPDATE spare SET a = 2",
      "CREATE INDEX i ON spare (a)",
      ...COPY_BACK,
    );
    assert.deepEqual(await run("SELECT sum(a) AS n FROM t"), [{ n: 4 }]);
  }));

test("a rebuild stays guarded beside another, and across a transaction on its own connection", () =>
  onCluster(async (one, other) => {
    const { run } = connect(one);
    await run(
      TABLE,
      "CREATE TABLE u (a)",
      COPY[0]!,
      "CREATE TABLE v (a)",
      COPY[1]!,
      "INSERT INTO v SELECT * FROM u",
    );
    await run("DROP TABLE u");
    await other.client.execute(INSERT);
    await assert.rejects(run("DROP TABLE t"), /t is not dropped/);
    await run("DROP TABLE spare", ...COPY, "BEGIN", INSERT, "COMMIT");
    await assert.rejects(run("DROP TABLE t"), /t is not dropped/);
  }));

test("the adapters refuse an object as a value", () =>
  onCluster(async (one) => {
    for (const value of [{}, [1], Promise.resolve()])
      await assert.rejects(query(connect(one).db, "SELECT ?", [value]), TypeError);
  }));

test("interrupt() ends one waiting statement", () =>
  onCluster(async (one, other, cluster) => {
    const { db, run } = connect(one);
    const holder = await other.client.begin();
    const waiting = assert.rejects(run(TABLE), BUSY);
    await cluster.sleep(10);
    db.interrupt();
    await Promise.all([waiting, holder.close()]);
    await run(TABLE);
  }));

test("a private database and missing events are refused, and a bigint is stored", () =>
  onCluster(async (one) => {
    await assert.rejects(connect(one, ":memory:").run(TABLE), { code: "SQLITE_CANTOPEN" });
    const { db } = connect(one);
    assert.throws(() => db.on("change" as "open", () => {}), /no event change/);
    assert.deepEqual((await query(db, "SELECT ? % 10 AS n", [2n ** 63n - 1n])).rows, [{ n: 7 }]);
    await assert.rejects(query(db, "SELECT ?", [2n ** 63n]), RangeError);
  }));

test("writes that stand between a transaction and its read fail as on a file, and the order stays", () =>
  onCluster(async (one) => {
    const shared = connect(one);
    const own = connect(one);
    await own.run(TABLE, "BEGIN", INSERT);
    let failed = 0;
    const writes = Array.from({ length: 20 }, async () => {
      await assert.rejects(shared.run(INSERT), { message: "SQLITE_BUSY: database is locked" });
      failed += 1;
    });
    const read = shared.run("SELECT * FROM t");
    const later = shared.run("INSERT INTO t VALUES (2)");
    assert.deepEqual([await read, failed], [[], 20]);
    await Promise.all([own.run("COMMIT"), later, ...writes]);
    assert.deepEqual(await shared.run("SELECT * FROM t"), [{ a: 1 }, { a: 2 }]);
  }));

test("a write goes on waiting if no read is behind it, or the transaction is at work or on another replica", () =>
  onCluster(async (one, other, cluster) => {
    const shared = connect(one);
    await shared.run(TABLE);
    for (const [holder, behind, meanwhile] of [
      [one, INSERT, []],
      [one, "SELECT 1", [INSERT]],
      [other, "SELECT 1", []],
    ] as const) {
      const { run } = connect(holder);
      await run("BEGIN", INSERT);
      const waiting = Promise.all([shared.run(INSERT), shared.run(behind)]);
      for (let i = 0; i < 6; i += 1) await cluster.sleep(500).then(() => run(...meanwhile));
      await Promise.all([run("COMMIT"), waiting]);
    }
  }));

test("a deferred transaction stops no writer before its first statement", () =>
  onCluster(async (one) => {
    const { run } = connect(one);
    await run(TABLE, "BEGIN DEFERRED TRANSACTION");
    await connect(one).run(INSERT);
    assert.deepEqual(await run(INSERT, "ROLLBACK", "BEGIN", "COMMIT", "SELECT * FROM t"), [{ a: 1 }]);
  }));

test("busyTimeout sets how long a write with a read behind it waits for a silent transaction", () =>
  onCluster(async (one, _other, cluster) => {
    const shared = connect(one);
    const own = connect(one);
    const writeAndRead = () => Promise.all([shared.run(INSERT), shared.run("SELECT 1")]);
    await own.run(TABLE, "BEGIN", INSERT);
    shared.db.configure("busyTimeout", 4000);
    await Promise.all([writeAndRead(), cluster.sleep(3000).then(() => own.run("COMMIT"))]);
    shared.db.configure("busyTimeout", 0);
    await writeAndRead();
    await own.run("BEGIN", INSERT);
    await Promise.all([
      assert.rejects(writeAndRead(), BUSY),
      cluster.sleep(500).then(() => own.run("COMMIT")),
    ]);
  }));

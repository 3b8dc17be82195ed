// Sessions on simulated replicas: what differs from a local file, and what happens when a commit or a thread is lost.

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { PageCluster } from "../../test/support/page-cluster.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { Failure } from "../sql/hrana/client-for-tests.js";
import { HranaService } from "../sql/hrana/service.js";
import { applyPrismaMigrations } from "../sql/migrations/prisma-migrations.js";
import { BLOCK_BYTES } from "./blocks/blocks.js";
import { Overlay } from "./blocks/changes/overlay.js";
import { ENDLESS, numbers, onCluster, type SqlReplica, TIMEOUTS } from "./cluster-for-tests.js";
import { findDamage, startIntegrityChecks } from "./replica/sessions/integrity-checks.js";
import { portPolicy } from "./replica/sessions/origins.js";
import { MOST_TEMPORARY_STREAMS } from "./replica/sessions/session.js";
import { MOST_WAITING_WRITERS } from "./replica/sessions/writers.js";

const TABLE = "CREATE TABLE t (a UNIQUE)";
const FAMILY = `CREATE TABLE parent (id INTEGER PRIMARY KEY); CREATE TABLE child (id REFERENCES parent ON DELETE CASCADE);
  INSERT INTO parent VALUES (1), (2); INSERT INTO child VALUES (1), (2);`;
const REBUILD = [
  "CREATE TABLE next (id INTEGER PRIMARY KEY)",
  "INSERT INTO next SELECT * FROM parent",
  "DROP TABLE parent",
  "ALTER TABLE next RENAME TO parent",
];
/** Longer than an ordinary stream is kept. */
const SILENCE_MS = TIMEOUTS.idleTransactionMs + 31_000;
const REFUSED = { code: "SQLITE_AUTH" };
const BUSY = { code: "SQLITE_BUSY" };
const INTERRUPTED = { code: "SQLITE_INTERRUPT" };

/** The holder of the lock is cut off until the other has written, and learns of that only later. */
async function overtake(
  cluster: PageCluster,
  holder: SqlReplica,
  other: SqlReplica,
  sql: string,
): Promise<void> {
  cluster.isolate(holder.id);
  await other.client.execute(sql);
  cluster.heal();
}

test("engine attach: other files, and what a closing stream would drop, are refused", () =>
  onCluster(async ({ client }) => {
    await client.script(FAMILY);
    for (const sql of [
      "ATTACH 'other.db' AS other",
      "ATTACH '' AS other",
      "VACUUM INTO 'copy.db'",
      "SELECT count(*) FROM SQLITE_STMT",
      "DROP TABLE parent",
      "BEGIN",
      "SAVEPOINT a",
      "PRAGMA foreign_keys = OFF",
      "PRAGMA recursive_triggers = ON",
      "CREATE TEMP TABLE x (a)",
      "SELECT changes()",
      "INSERT INTO parent VALUES (last_insert_rowid())",
    ])
      await assert.rejects(client.execute(sql), REFUSED, sql);
    for (const sql of [
      "DELETE FROM child\0 WHERE 0",
      "UPDATE sqlite_dbpage SET data = data",
      "SELECT load_extension('x')",
    ])
      await assert.rejects(client.execute(sql), { code: "SQLITE_ERROR" }, sql);
    await assert.rejects(client.execute("DELETE FROM child; SELECT 1"), { code: "SQL_MANY_STATEMENTS" });
    await assert.rejects(client.execute("; -- nothing"), { code: "SQL_NO_STATEMENT" });
    assert.deepEqual(await client.rows("INSERT INTO parent VALUES (5) RETURNING last_insert_rowid()"), [
      [5n],
    ]);
    await client.batch(REBUILD, false);
    assert.deepEqual(await client.rows("SELECT * FROM child"), [[1n], [2n]]);
  }));

test("engine tuning: pragmas that tune the file or the locks are answered, and have no effect", () =>
  onCluster(async ({ client }, other) => {
    await client.execute(TABLE);
    const stream = client.stream();
    assert.deepEqual((await stream.execute("PRAGMA locking_mode = EXCLUSIVE")).rows, [["normal"]]);
    assert.deepEqual((await stream.execute("PRAGMA journal_mode = OFF")).rows, [["off"]]);
    assert.deepEqual((await stream.execute("PRAGMA hard_heap_limit = 1")).rows, [[0n]]);
    await assert.rejects(
      client.script("BEGIN; PRAGMA writable_schema = ON; DELETE FROM sqlite_schema"),
      /may not be modified.*PRAGMA writable_schema has no effect/,
    );
    const version = await client.rows("PRAGMA data_version");
    await other.client.execute("INSERT INTO t VALUES (1)");
    assert.deepEqual((await stream.execute("SELECT * FROM t")).rows, [[1n]]);
    assert.notDeepEqual(await client.rows("PRAGMA data_version"), version);
  }));

test("engine described pragma: a pragma that is only compiled reaches no later statement", () =>
  onCluster(async ({ client }) => {
    for (const start of ["SELECT 1", "BEGIN"]) {
      const stream = await client.begin(start);
      await stream.execute("SELECT 1");
      await stream.pipeline({ type: "describe", sql: "PRAGMA query_only = ON" });
      assert.deepEqual((await stream.execute("PRAGMA query_only")).rows, [[0n]]);
      await stream.close();
    }
    await assert.rejects(client.execute("PRAGMA foreign_keys = OFF; SELECT 1"), {
      code: "SQL_MANY_STATEMENTS",
    });
    assert.deepEqual(await client.rows("PRAGMA foreign_keys"), [[1n]]);
  }));

test("a pragma after unusual white space reaches no other stream", () =>
  onCluster(async ({ client }) => {
    await client.batch([" \vPRAGMA ignore_check_constraints = ON", "CREATE TABLE t (a CHECK (a > 0))"]);
    await assert.rejects(client.execute("INSERT INTO t VALUES (0)"), { code: "SQLITE_CONSTRAINT_CHECK" });
  }));

test("a batch that only prepares the next call is refused", () =>
  onCluster(async ({ client }) => {
    const pragma = "PRAGMA main.recursive_triggers = ON";
    for (const batch of [
      [pragma, "PRAGMA cache_size = 9"],
      ["SELECT 1", pragma],
      ["CREATE TEMP TABLE x (a)"],
      [TABLE, pragma],
      [TABLE, "CREATE TEMP TABLE x (a)"],
    ])
      await assert.rejects(client.batch(batch), REFUSED);
    for (const batch of [
      [pragma, "SELECT 1"],
      [TABLE, pragma, "PRAGMA recursive_triggers(0)"],
      ["PRAGMA query_only = OFF"],
    ])
      assert.ok(!(await client.batch(batch)).some((outcome) => outcome instanceof Failure));
  }));

test("a migration that begins without a leader still has foreign keys off", () =>
  onCluster(async ({ client, id }, _other, cluster) => {
    await client.script(FAMILY);
    await cluster.sleep(1000);
    cluster.isolate(id);
    const migrating = client.batch(["DELETE FROM parent"], false);
    // Longer than a read waits, and shorter than a writer does.
    await cluster.sleep(7000);
    cluster.heal();
    await migrating;
    assert.deepEqual(await client.rows("SELECT * FROM parent"), []);
    assert.deepEqual(await client.rows("SELECT * FROM child"), [[1n], [2n]]);
  }));

test("engine closing pragma: without a majority, only the transaction of migrate() fails", () =>
  onCluster(async ({ client, id }, _other, cluster) => {
    cluster.isolate(id);
    await assert.rejects(client.migrate([TABLE]), BUSY);
  }));

test("the leader's daily check raises an alarm for a wrong page with a right checksum, until that is mended", () =>
  onCluster(async (follower, leader, cluster) => {
    await leader.client.script(`${TABLE}; INSERT INTO t VALUES ('a')`);
    const { pages, alarms } = leader.sessions.context;
    const overlay = new Overlay(pages, pages.pin(), pages, cluster.sizes);
    // The row is at the end of the second page.
    overlay.write(2 * BLOCK_BYTES - 1, Buffer.from("b"));
    overlay.commit();
    await pages.commit({
      changes: overlay.seal()!,
      id: "1".repeat(16),
      tables: null,
      nextPiece: assert.fail,
    });
    const hourMs = 100;
    for (const { sessions } of [follower, leader]) startIntegrityChecks(sessions.context, hourMs);
    await cluster.sleep(2 * hourMs);
    assert.match([...alarms].join(), /missing from index/);
    assert.equal(follower.sessions.context.alarms.size, 0);
    await follower.client.execute("REINDEX");
    await cluster.sleep(24 * hourMs);
    assert.equal(alarms.size, 0);
  }));

test("pragmas that programs check answer with what their stream has set, also on another replica", () =>
  onCluster(async ({ client }, other) => {
    const stream = client.stream();
    await stream.execute("PRAGMA Synchronous = NORMAL");
    await stream.execute("PRAGMA main.cache_size = -64000");
    await stream.execute("PRAGMA temp.cache_size = 5");
    await stream.pipeline({ type: "describe", sql: "PRAGMA synchronous = OFF" });
    assert.deepEqual((await stream.execute("PRAGMA journal_mode('truncate')")).rows, [["truncate"]]);
    assert.deepEqual((await stream.execute("PRAGMA journal_mode = nonsense")).rows, [["truncate"]]);
    const moved = other.client.stream();
    moved.baton = stream.baton;
    assert.deepEqual((await moved.execute("PRAGMA synchronous")).rows, [[1n]]);
    assert.deepEqual((await moved.execute("PRAGMA cache_size")).rows, [[-64_000n]]);
    assert.deepEqual(await client.rows("PRAGMA synchronous"), [[2n]]);
    assert.deepEqual(await client.rows("PRAGMA journal_mode"), [["wal"]]);
    await assert.rejects(client.execute("CREATE TABLE sqlite_mine (a)"), /reserved.*writable_schema/);
  }));

test("a baton carries the stream's values to another replica, and nothing else", () =>
  onCluster(async ({ client }, other) => {
    const stream = client.stream();
    await stream.pipeline({ type: "sequence", sql: `${FAMILY} PRAGMA foreign_keys = OFF` });
    const moved = other.client.stream();
    moved.baton = stream.baton;
    assert.deepEqual(
      (await moved.execute("SELECT changes(), last_insert_rowid(), * FROM pragma_foreign_keys")).rows,
      [[2n, 2n, 0n]],
    );
    moved.baton += ".writable_schema=1";
    await assert.rejects(moved.execute("SELECT 1"), { code: "STREAM_EXPIRED" });
  }));

test("engine failed commit: a statement that fails may still commit", () =>
  onCluster(async ({ client }, other) => {
    await client.execute(TABLE);
    await assert.rejects(client.execute("INSERT OR FAIL INTO t VALUES (1), (1)"), {
      code: "SQLITE_CONSTRAINT_UNIQUE",
    });
    assert.deepEqual(await other.client.rows("SELECT * FROM t"), [[1n]]);
  }));

test("engine hidden write: a read that turns out to write goes to the writer", () =>
  onCluster(async ({ client }, other) => {
    await client.script(`${TABLE}; INSERT INTO t VALUES (1)`);
    await assert.doesNotReject(client.execute("PRAGMA optimize = 0x10002"));
    assert.deepEqual(await other.client.rows("SELECT tbl FROM sqlite_stat1"), [["t"]]);
  }));

test("engine old schema: a statement is compiled for the schema that another replica has made", () =>
  onCluster(async ({ client }, other) => {
    await client.execute(TABLE);
    await other.client.execute("ALTER TABLE t ADD b");
    await assert.doesNotReject(client.execute("INSERT INTO t VALUES (1, 2)"));
  }));

test("engine bloat: a worker whose memory has grown is replaced, once no stream needs it", () =>
  onCluster(async ({ client, threads }) => {
    const stream = await client.begin("CREATE TEMP TABLE x AS SELECT length(hex(zeroblob(4e7)))");
    assert.deepEqual((await stream.execute("SELECT * FROM x")).rows, [[80_000_000n]]);
    await stream.close();
    assert.equal(threads.count, 0);
    await client.execute(TABLE);
  }));

test("a script is cut as SQLite cuts it, and keeps what it has committed before an error", () =>
  onCluster(async ({ client }) => {
    const inserts = Array.from({ length: 2500 }, (_, i) => `INSERT INTO t VALUES ('${i};''--');`).join("");
    const script = `${TABLE};; CREATE TABLE [a;] (id INTEGER PRIMARY KEY AUTOINCREMENT); /* ; */ -- ;
        CREATE TRIGGER "x;" AFTER INSERT ON t BEGIN SELECT CASE 1 WHEN 1 THEN 2 END;
          INSERT INTO \`a;\` VALUES (NULL); END;
        PRAGMA writable_schema=ON; CREATE TABLE IF NOT EXISTS sqlite_sequence(name,seq);
        BEGIN; ${inserts} COMMIT; INSERT INTO t VALUES (1); INSERT INTO t VALUES (1); DROP TABLE t`;
    await assert.rejects(client.script(script), { code: "SQLITE_CONSTRAINT_UNIQUE" });
    assert.deepEqual(await client.rows("SELECT count(*), seq FROM t, sqlite_sequence"), [[2501n, 2501n]]);
  }));

test("an entry names the tables of its cascades, also for a cached statement", () =>
  onCluster(async ({ client }, _other, { log }) => {
    await client.script(FAMILY);
    for (const id of [1n, 2n])
      await client.execute({ sql: "DELETE FROM parent WHERE id = :id", args: { id } });
    const tables = log.map(({ entry }) => entry.kind === "commit" && entry.tables);
    assert.deepEqual(tables, [null, ["parent", "child"], ["parent", "child"]]);
  }));

test("engine half a transaction: a write whose answer is too large, or whose time is up, is undone", () =>
  onCluster(async ({ client }) => {
    await client.execute(TABLE);
    await assert.rejects(client.execute("INSERT INTO t VALUES (1) RETURNING zeroblob(2e6)"), {
      code: "SQLITE_TOOBIG",
    });
    const stream = await client.begin();
    await assert.rejects(stream.execute(ENDLESS), INTERRUPTED);
    await stream.execute("INSERT INTO t VALUES (2)");
    for (const sql of [`INSERT INTO t ${ENDLESS}`, "INSERT INTO t VALUES (3)", "COMMIT"])
      await assert.rejects(stream.execute(sql), INTERRUPTED);
    assert.deepEqual((await stream.execute("SELECT * FROM t")).rows, []);
  }));

test("REGEXP and uuid() work in a schema, and no match runs on an event loop", () =>
  onCluster(async ({ client, threads }, other) => {
    await other.client.script(`CREATE TABLE t (id UNIQUE DEFAULT (uuid()), a, b AS (a REGEXP '^x\\d+$'));
      INSERT INTO t (a) VALUES ('x12'), ('y'), (NULL)`);
    assert.deepEqual(await client.rows("SELECT b FROM t"), [[1n], [0n], [null]]);
    assert.equal(threads.count, 1);
    for (const [id] of await client.rows("SELECT id FROM t"))
      assert.match(String(id), /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/);
    await assert.rejects(client.rows("SELECT 'a' REGEXP '('"), { code: "SQLITE_ERROR" });
  }));

test("only slow reads, long values and costly functions leave an event loop", async () => {
  for (const sql of [
    `SELECT max(i) FROM ${numbers(9000)}`,
    "SELECT instr('a', 'b')",
    `SELECT hex('${"x".repeat(9000)}')`,
  ])
    await onCluster(async ({ client, threads }, other) => {
      await other.client.script(FAMILY);
      await client.rows("SELECT count(*) FROM parent JOIN child USING (id)");
      assert.equal(threads.count, 0);
      await client.rows(sql);
      assert.equal(threads.count, 1);
    });
});

test("writers of all replicas queue, and those that wait together share an entry", () =>
  onCluster(async (one, other, { log }) => {
    await one.client.script(`${TABLE}; INSERT INTO t VALUES (0)`);
    await Promise.all(Array.from({ length: 10 }, () => one.client.execute("UPDATE t SET a = a + 1")));
    assert.equal(log.length, 2);
    const increment = async ({ client }: SqlReplica): Promise<void> => {
      const stream = await client.begin("BEGIN");
      await stream.execute(`UPDATE t SET a = ${(await stream.execute("SELECT a + 1 FROM t")).rows}`);
      await stream.execute("COMMIT");
    };
    await Promise.all([one, other, one, other].map(increment));
    assert.deepEqual(await other.client.rows("SELECT a FROM t"), [[14n]]);
  }));

test("a read-only transaction is a snapshot in every thread, also after a long silence", () =>
  onCluster(async ({ client }, other, cluster) => {
    await client.script(`${TABLE}; INSERT INTO t VALUES (1)`);
    const stream = await client.begin("BEGIN TRANSACTION READONLY");
    await other.client.script("DROP TABLE t; VACUUM");
    await cluster.sleep(SILENCE_MS);
    await assert.rejects(client.rows("SELECT a FROM t"), /no such table/);
    for (const value of ["a", "instr(a, a)"])
      assert.deepEqual((await stream.execute(`SELECT ${value} FROM t`)).rows, [[1n]]);
    for (const sql of ["DELETE FROM t", "PRAGMA user_version = 1", "CREATE TEMP TABLE x (a)"])
      await assert.rejects(stream.execute(sql), { code: "SQLITE_READONLY" });
    await stream.pipeline({
      type: "sequence",
      sql: "SAVEPOINT a; SAVEPOINT b; ROLLBACK TO A; RELEASE 'a'",
    });
    await assert.rejects(stream.execute("RELEASE b"), /no such savepoint: b/);
  }));

test("an idle transaction is rolled back, and fails until its client ends it", () =>
  onCluster(async ({ client }) => {
    const stream = await client.begin();
    await stream.execute(TABLE);
    await client.execute(TABLE);
    await assert.rejects(stream.execute("INSERT INTO t VALUES (1)"), /idleTransactionMs/);
    await stream.execute("ROLLBACK");
    await stream.execute("INSERT INTO t VALUES (1)");
  }));

test("engine lost schema: the schema of a lost commit is forgotten, although the next has the same cookie", () =>
  onCluster(async (one, other, cluster) => {
    await one.client.execute(TABLE);
    const stream = await one.client.begin();
    await stream.execute("CREATE TABLE lost (a)");
    await overtake(cluster, one, other, "CREATE TABLE kept (a)");
    await assert.rejects(stream.execute("COMMIT"), BUSY);
    await assert.rejects(stream.execute("INSERT INTO lost VALUES (1)"), /no such table/);
    assert.equal(await findDamage(one.sessions.context), null);
  }));

test("an integrity check finds a sound FTS5 table sound, although a connection has searched an older one", () =>
  onCluster(async (one, other) => {
    await one.client.script(
      "CREATE VIRTUAL TABLE notes USING fts5(body); INSERT INTO notes VALUES ('apples')",
    );
    const afterSearchAndWrite = async <T>(check: () => Promise<T>): Promise<T> => {
      await one.client.rows("SELECT body FROM notes WHERE notes MATCH 'apples' ORDER BY bm25(notes)");
      await other.client.execute("INSERT INTO notes VALUES ('pears')");
      return check();
    };
    assert.equal(await afterSearchAndWrite(() => findDamage(one.sessions.context)), null);
    for (const sql of [
      "PRAGMA integrity_check",
      "pragma main.quick_check(3)",
      "SELECT * FROM pragma_integrity_check",
    ])
      assert.deepEqual(await afterSearchAndWrite(() => one.client.rows(sql)), [["ok"]], sql);
  }));

test("engine stale failure: a write on a stale state runs again, whether it has succeeded or failed there", async () => {
  for (const [sql, rows] of [
    ["UPDATE t SET a = a + 1 RETURNING a", [[11n]]],
    ["INSERT INTO t VALUES (1) RETURNING a", [[1n]]],
  ] as const)
    await onCluster(async (one, other, cluster) => {
      await one.client.script(`${TABLE}; INSERT INTO t VALUES (1)`);
      const stream = await one.client.begin();
      const writing = one.client.rows(sql);
      cluster.isolate(one.id);
      await other.client.execute("UPDATE t SET a = 10");
      await stream.close();
      await cluster.sleep(50);
      cluster.heal();
      assert.deepEqual(await writing.catch(String), rows);
    });
});

test("a commit that is not seen to end has an unknown outcome", () =>
  onCluster(async (_one, { client, id }, cluster) => {
    const stream = await client.begin();
    await stream.execute(TABLE);
    cluster.isolate(id);
    await assert.rejects(stream.execute("COMMIT"), { code: "OUTCOME_UNKNOWN" });
  }));

test("engine lost temporary: a stream that has lost its temporary tables fails for good", async () => {
  for (const isKilled of [false, true])
    await onCluster(async (one, other, cluster) => {
      const stream = await one.client.begin("CREATE TEMP TABLE t (a)");
      await stream.pipeline({ type: "sequence", sql: "BEGIN; CREATE TABLE lost (a)" });
      if (isKilled) one.threads.kill();
      await overtake(cluster, one, other, TABLE);
      await assert.rejects(stream.execute("COMMIT"), Failure);
      await assert.rejects(stream.execute("INSERT INTO t VALUES (1)"), /lost its temporary tables/);
      await one.client.execute("INSERT INTO t VALUES (1)");
    });
});

test("a transaction that does not fit the disk is refused, and the next one works", () =>
  onCluster(async ({ client, id }, _other, cluster) => {
    await client.execute(TABLE);
    cluster.disk(id).memory.quota = 30 << 20;
    await assert.rejects(client.execute(`CREATE TABLE big AS SELECT zeroblob(1e6) FROM ${numbers(60)}`), {
      code: "SQLITE_FULL",
    });
    await client.execute("CREATE TABLE big (a)");
  }));

test("connections with temporary tables and waiting writers are limited", () =>
  onCluster(async ({ client, sessions }) => {
    const create = "CREATE TEMP TABLE x (a)";
    const streams = [];
    while (streams.length < MOST_TEMPORARY_STREAMS) streams.push(await client.begin(create));
    for (const sql of [create, "CREATE TABLE temp.x (a)"])
      await assert.rejects(client.begin(sql), /connections already have temporary tables/);
    await streams[0]!.close();
    await client.begin(create);
    await client.begin();
    for (let i = 0; i < MOST_WAITING_WRITERS; i += 1)
      void sessions.writers.turn({ isGone: false }, Number.POSITIVE_INFINITY);
    await assert.rejects(client.execute(TABLE), /writers are already waiting/);
  }));

test("the limit on connections with temporary tables holds for calls that arrive together", () =>
  onCluster(async ({ client }) => {
    const calls = Array.from({ length: MOST_TEMPORARY_STREAMS + 5 }, () =>
      client.begin("CREATE TEMP TABLE x (a)"),
    );
    const refusals = (await Promise.allSettled(calls)).filter(({ status }) => status === "rejected");
    assert.equal(refusals.length, 5);
  }));

test("in exclusive work, a call that could not begin a transaction does not end that of another", () =>
  onCluster(async ({ client, exclusively }) => {
    await exclusively(async (shared) => {
      const first = await shared.begin();
      await first.execute(TABLE);
      await assert.rejects(shared.batch(["SELECT 1"]), /within a transaction/);
      const second = shared.stream();
      for (const sql of ["BEGIN", "ROLLBACK", "COMMIT"]) await assert.rejects(second.execute(sql), Failure);
      await first.execute("COMMIT");
    });
    assert.deepEqual(await client.rows("SELECT * FROM t"), []);
  }));

test("engine open rebuild: the calls of exclusive work share a connection, and other writers wait while foreign keys are off", () =>
  onCluster(async ({ client, exclusively }) => {
    await client.script(FAMILY);
    const ended = await exclusively(async (shared) => {
      await shared.execute("PRAGMA foreign_keys = OFF");
      const deleting = client.execute("DELETE FROM parent WHERE id = 1");
      for (const sql of REBUILD) await shared.execute(sql);
      assert.deepEqual(await client.rows("SELECT count(*), foreign_keys FROM child, pragma_foreign_keys"), [
        [2n, 1n],
      ]);
      await exclusively((nested) => nested.execute("PRAGMA foreign_keys = ON"));
      await deleting;
      await shared.execute(`SELECT max(i) FROM ${numbers(200_000)}`);
      return shared;
    });
    assert.deepEqual(await client.rows("SELECT * FROM child"), [[2n]]);
    await assert.rejects(client.execute(`SELECT max(i) FROM ${numbers(200_000)}`), INTERRUPTED);
    await assert.rejects(ended.execute("SELECT 1"), { code: "STREAM_EXPIRED" });
  }));

test("a transaction spans the calls of exclusive work, unless it is given up or left open", () =>
  onCluster(async ({ client, exclusively }) => {
    const work = exclusively(async (shared) => {
      await assert.rejects(shared.script(`BEGIN; ${TABLE}; ${TABLE}`), /already exists/);
      const stream = await shared.begin();
      await stream.execute(TABLE);
      await stream.close();
      for (const sql of ["BEGIN", TABLE, "COMMIT", "BEGIN", "INSERT INTO t VALUES (1)"])
        await shared.execute(sql);
    });
    await assert.rejects(work, /left a transaction open/);
    assert.deepEqual(await client.rows("SELECT * FROM t"), []);
  }));

test("a transaction of exclusive work outlasts a long silence", () =>
  onCluster(({ exclusively }, _other, cluster) =>
    exclusively(async (shared) => {
      const stream = await shared.begin();
      await cluster.sleep(SILENCE_MS);
      await assert.doesNotReject(stream.execute("COMMIT"));
    }),
  ));

test("the program's statements keep their time limit beside Prisma's migrations", () =>
  onCluster(({ client, program }) =>
    program.exclusive.prismaMigrator.exclusively(() =>
      assert.rejects(client.execute(`SELECT max(i) FROM ${numbers(200_000)}`), INTERRUPTED),
    ),
  ));

test("exclusive work that fails ends the calls that it has left running", () =>
  onCluster(async ({ client, exclusively }) => {
    let left: Promise<unknown> | undefined;
    const work = exclusively(async (shared) => {
      left = assert.rejects(shared.execute(TABLE), Failure);
      throw new Error("given up");
    });
    await assert.rejects(work, /given up/);
    await left;
    await client.execute(TABLE);
  }));

test("exclusive work that ends before the result of its applied write has come is not run again", () =>
  onCluster(async ({ client, exclusively, sessions }, _other, cluster) => {
    await client.execute(TABLE);
    const { pages } = sessions.context;
    const commit = pages.commit.bind(pages);
    let onApplied = () => {};
    // A slow slot holds its results back like this.
    pages.commit = async (proposal) => {
      const outcome = await commit(proposal);
      onApplied();
      await cluster.sleep(100);
      return outcome;
    };
    const work = exclusively(async () => {
      const applied = new Promise<void>((resolve) => {
        onApplied = resolve;
      });
      await Promise.race([client.execute("INSERT INTO t VALUES (1)"), applied]);
      throw new Error("given up");
    });
    await assert.rejects(work, /given up/);
    assert.deepEqual(await client.rows("SELECT a FROM t"), [[1n]]);
  }));

test("a transaction that overtaken exclusive work has left open cannot commit before the work runs again", () =>
  onCluster(async (one, other, cluster) => {
    await one.client.execute("CREATE TABLE t (a)");
    const outcomes: Promise<unknown>[] = [];
    await one.exclusively(async () => {
      const isFirst = outcomes.length === 0;
      if (isFirst) await overtake(cluster, one, other, "INSERT INTO t VALUES (0)");
      const stream = await one.client.begin();
      await stream.execute("INSERT INTO t VALUES (1)");
      const commit = cluster.sleep(100).then(() => stream.execute("COMMIT"));
      outcomes.push(commit.then(() => "written").catch((error) => error.code));
      if (!isFirst) await commit;
    });
    assert.deepEqual(await Promise.all(outcomes), ["SQLITE_BUSY", "written"]);
    assert.deepEqual(await one.client.rows("SELECT a FROM t"), [[0n], [1n]]);
  }));

test("exclusive work cannot write once another replica has", () =>
  onCluster((one, other, cluster) =>
    one.exclusively(async (shared) => {
      await shared.execute(TABLE);
      await overtake(cluster, one, other, "INSERT INTO t VALUES (1)");
      await assert.rejects(shared.execute("DROP TABLE t"), /during exclusively/);
    }),
  ));

test("a migration of Prisma is one transaction, with foreign keys and quotes as Prisma has them", () =>
  onCluster(async ({ client, sessions, program }) => {
    const logged: string[] = [];
    sessions.context.observations.slowLog = { thresholdMs: 0, write: ({ sql }) => logged.push(sql) };
    const folder = scratchFolder();
    const migrations = [
      `${FAMILY} CREATE VIEW v AS SELECT id, "text" FROM child;`,
      `DELETE FROM parent WHERE id = 1; PRAGMA defer_foreign_keys=ON; PRAGMA foreign_keys=OFF; ${REBUILD.join(";")};`,
      "DELETE FROM child; INSERT INTO child VALUES (9);",
    ];
    for (const [i, sql] of migrations.entries()) {
      mkdirSync(join(folder, `${i}_step`));
      writeFileSync(join(folder, `${i}_step`, "migration.sql"), sql);
    }
    writeFileSync(join(folder, "migration_lock.toml"), 'provider = "sqlite"');
    await assert.rejects(
      applyPrismaMigrations(program.exclusive.prismaMigrator, folder),
      /2_step has failed: FOREIGN KEY/,
    );
    assert.match(logged.join(), /SELECT id, \? FROM child/);
    assert.deepEqual(await client.rows('SELECT * FROM "v"'), [[2n, "text"]]);
    await assert.rejects(client.rows('SELECT "typo" FROM v'), /no such column/);
  }));

test("while a large transaction keeps the disk busy, even a quick read runs in a worker", () =>
  onCluster(async (reader, { client }, cluster) => {
    await client.execute("CREATE TABLE t (a)");
    await reader.client.rows("SELECT 1");
    assert.equal(reader.threads.count, 0);
    const writing = client.execute(`INSERT INTO t SELECT zeroblob(1 << 20) FROM ${numbers(28)}`);
    while (cluster.life(reader.id).pages.current.size < 1 << 20)
      await Promise.all([Promise.race([writing, cluster.sleep(1)]), reader.client.rows("SELECT 1")]);
    await writing;
    assert.equal(reader.threads.count, 1);
  }));

test("pages gone client stays: a port ends the transaction of a client that has gone meanwhile", () =>
  onCluster(async ({ id, sessions }, _leader, cluster) => {
    const service = new HranaService(
      sessions.backend(portPolicy("program", { isReadOnly: false, isRelayed: false })),
      { maxAnswerBytes: 1000, maxStreams: 1 },
    );
    const body = JSON.stringify({
      requests: [{ type: "execute", stmt: { sql: "BEGIN TRANSACTION READONLY" } }],
    });
    const gone = new AbortController();
    const { pages } = sessions.context;
    const pin = pages.pin.bind(pages);
    pages.pin = () => {
      gone.abort();
      return pin();
    };
    await service.answer("POST", "/v2/pipeline", body, gone.signal);
    await cluster.sleep(100);
    assert.ok(gone.signal.aborted && cluster.life(id).machine.durable.state.pins.isEmpty);
  }));

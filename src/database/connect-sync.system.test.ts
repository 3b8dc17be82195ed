// Synchronous connections with real threads, together with the rest of the database.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { once } from "node:events";
import { syncBuiltinESMExports } from "node:module";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { inspect, promisify } from "node:util";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import threads, { MessagePort, type Worker, type WorkerOptions } from "node:worker_threads";
import { Registry } from "prom-client";
import { freePort } from "../../test/support/free-port.js";
import { startMockBucket } from "../../test/support/mock-bucket.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { until } from "../../test/support/until.js";
import { ENDLESS, numbers } from "./cluster-for-tests.js";
import { type DatabaseOptions, openDatabase, type ReplicatedDatabase, type SyncDatabase } from "./index.js";

/** A starved machine must not fail the start. */
const PATIENT = { timeout: 60_000 };

function start(t: TestContext, options: Partial<DatabaseOptions>): ReplicatedDatabase {
  const database = openDatabase({ dataDir: ":memory:", ...options }).on("fault", () => {});
  t.after(() => database.close());
  return database;
}

/** It does not wait for `ready()`. */
function open(t: TestContext, options: Partial<DatabaseOptions> = {}) {
  const database = start(t, options);
  return { database, db: database.connectSync(PATIENT).exec("CREATE TABLE t (a)") };
}

function column(db: SyncDatabase, sql = "SELECT a FROM t"): unknown[] {
  return db.prepare(sql).pluck().all();
}

function block(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

/** Starts a database on disk, whose thread the test can stall, as a disk that hangs would, or end. */
function startWithThread(t: TestContext) {
  const gate = new Int32Array(new SharedArrayBuffer(4));
  const running = 0;
  const asked = 1;
  const stalled = 2;
  const prelude = `{
    const { gate } = require("node:worker_threads").workerData;
    setInterval(() => Atomics.compareExchange(gate, 0, ${asked}, ${stalled}) && Atomics.wait(gate, 0, ${stalled}), 5);
  }`;
  const resume = (): void => {
    Atomics.store(gate, 0, running);
    Atomics.notify(gate, 0);
  };
  t.after(resume);
  const { Worker: RealWorker } = threads;
  let thread!: Worker;
  threads.Worker = class extends RealWorker {
    constructor(source: string | URL, options?: WorkerOptions) {
      super(prelude + source, { ...options, workerData: { ...options?.workerData, gate } });
      thread = this;
    }
  };
  syncBuiltinESMExports();
  try {
    const dataDir = scratchFolder();
    const stall = (): void => {
      Atomics.store(gate, 0, asked);
      while (Atomics.load(gate, 0) !== stalled) block(1);
    };
    return { database: start(t, { dataDir }), dataDir, stall, resume, kill: () => void thread.terminate() };
  } finally {
    threads.Worker = RealWorker;
    syncBuiltinESMExports();
  }
}

function openWithThread(t: TestContext) {
  const started = startWithThread(t);
  return { ...started, db: started.database.connectSync(PATIENT).exec("CREATE TABLE t (a)") };
}

/** Repeats `call` while it succeeds or gets `SQLITE_BUSY`, and never returns to the event loop. */
function repeat(call: () => unknown): void {
  for (let i = 0; i < 2000; i += 1) {
    try {
      call();
    } catch (error) {
      if ((error as { code?: string }).code !== "SQLITE_BUSY") throw error;
    }
    block(10);
  }
}

test("three replicas in one callback see each other's writes, also one in pieces beside an iterator", async (t) => {
  const members: Record<number, string> = {};
  for (const id of [1, 2, 3]) members[id] = `127.0.0.1:${await freePort()}`;
  const databases = [1, 2, 3].map((id) => start(t, { id, members, dataDir: scratchFolder() }));
  const [one, two, three] = databases.map((database) => database.connectSync(PATIENT));
  one!.exec("CREATE TABLE t (a)");
  for (const [i, db] of [two!, three!, two!].entries()) {
    db.prepare("INSERT INTO t VALUES (?)").run(i);
    assert.equal(column(one!).at(-1), i);
  }
  const old = one!.prepare("SELECT a FROM t").pluck().iterate();
  two!.exec("UPDATE t SET a = randomblob(2e6)");
  assert.deepEqual(column(one!, "SELECT sum(length(a)) FROM t"), [6e6]);
  assert.deepEqual([...old], [0, 1, 2]);
});

test("a write wakes live queries, and is seen with maxAgeMs and by a read-only connection", async (t) => {
  const { database, db } = open(t, { maxAgeMs: 60_000 });
  const reader = new database.betterSqlite3("ignored.db", { readonly: true });
  const watching = database.watch(() => column(reader), { tables: ["t"] });
  assert.deepEqual((await watching.next()).value, []);
  db.exec("INSERT INTO t VALUES (1)");
  assert.deepEqual(reader.transaction(column)(reader), [1]);
  assert.deepEqual((await watching.next()).value, [1]);
  assert.throws(() => reader.exec("DELETE FROM t"), { code: "SQLITE_READONLY" });
  assert.throws(() => reader.exec("nonsense"), database.betterSqlite3.SqliteError);
});

test("statements are limited, logged and counted, and exclusively lifts the limits", async (t) => {
  const slow: unknown[] = [];
  const metrics = new Registry();
  const logger = { info() {}, error() {}, warn: ({ sql }: { sql?: string }) => slow.push(sql) };
  const { database, db } = open(t, {
    statementTimeoutMs: 300,
    slowStatementMs: 300,
    idleTransactionMs: 300,
    metrics,
    logger,
  });
  assert.throws(() => db.exec(`INSERT INTO t ${ENDLESS}`), { code: "SQLITE_INTERRUPT" });
  db.function("pause", (i) => block(i === 1 ? 700 : 0));
  const long =
    "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 999) SELECT count(pause(i)) FROM n";
  assert.throws(() => db.exec(long), { code: "SQLITE_INTERRUPT" });
  await database.exclusively(() => db.exec(`INSERT INTO t ${long}`));
  assert.deepEqual(column(db), [0]);
  assert.ok(slow.includes(long.replace(/\d+/g, "?")));
  assert.match(await metrics.metrics(), /synod_sql_errors_total\{.*SQLITE_INTERRUPT.*\} 2/);
});

test("a forgotten transaction lets other writers go on, and fails until it is rolled back", async (t) => {
  const { database, db } = open(t, { idleTransactionMs: 500 });
  const other = new database.sqlite3.Database("synod");
  const exec = promisify(other.exec.bind(other));
  db.exec("BEGIN; INSERT INTO t VALUES ('lost')");
  await exec("INSERT INTO t VALUES ('other')");
  assert.throws(() => db.exec("INSERT INTO t VALUES ('half')"), /idleTransactionMs/);
  db.exec("SAVEPOINT a; ROLLBACK TO a; RELEASE a");
  assert.throws(() => db.exec("RELEASE a"), /idleTransactionMs/);
  db.exec("ROLLBACK");
  assert.deepEqual(column(db), ["other"]);
});

test("a failed COMMIT or script ends its transaction, and the ROLLBACK of an ORM does not hide the error", (t) => {
  const { database, db } = open(t);
  db.exec("CREATE TABLE u (id PRIMARY KEY, parent REFERENCES u DEFERRABLE INITIALLY DEFERRED)");
  db.exec("BEGIN; INSERT INTO u VALUES (1, 2)");
  for (const sql of [
    "COMMIT",
    "BEGIN; INSERT INTO t VALUES (1); nonsense; COMMIT",
    "SAVEPOINT s; INSERT INTO u VALUES (1, 2); RELEASE s",
  ]) {
    assert.throws(() => db.exec(sql), /FOREIGN KEY|syntax error/);
    database.connectSync().exec("INSERT INTO t VALUES (2)");
    db.exec("ROLLBACK");
    assert.throws(() => db.exec("ROLLBACK"), /no transaction is active/);
  }
  assert.deepEqual(column(db), [2, 2, 2]);
  assert.throws(() => db.exec("BEGIN; COMMIT; BEGIN; nonsense"), /syntax error/);
  assert.ok(db.inTransaction, "the script has meant to leave it open");
});

test("Y2: a write does not wait for a transaction of its own thread", async (t) => {
  const { database, db } = open(t);
  const other = new database.sqlite3.Database("synod");
  const exec = promisify(other.exec.bind(other));
  const second = database.connectSync();
  const refusal = { code: "SQLITE_BUSY", message: /another transaction of this process/ };
  await exec("BEGIN; INSERT INTO t VALUES (1)");
  assert.throws(() => db.exec("INSERT INTO t VALUES (2)"), refusal);
  await exec("COMMIT");
  db.function("write", () => void second.exec("DELETE FROM t"));
  db.function("read", () => column(second)[0]);
  assert.throws(() => db.exec("INSERT INTO t VALUES (write())"), refusal);
  db.exec("INSERT INTO t VALUES (read() + 2)");
  assert.deepEqual(column(db), [1, 3]);
});

test("Y2: a network and a start that need the program's thread are refused, and backups get their keys", async (t) => {
  const network = { async open() {}, connect() {}, disconnect() {}, send() {}, async close() {} };
  assert.throws(
    start(t, { dataDir: scratchFolder(), id: 1, members: { 1: "a" }, network }).connectSync,
    /network option/,
  );
  const bucket = await startMockBucket();
  t.after(() => bucket.close());
  Object.assign(process.env, bucket.env, {
    HOME: scratchFolder(),
    AWS_ACCESS_KEY_ID: "",
    AWS_EC2_METADATA_DISABLED: "true",
  });
  const credentials = () => ({ accessKeyId: "own", secretAccessKey: "made up" });
  const path = "s3://backups/shop/";
  const { database } = open(t, { dataDir: scratchFolder(), backups: { to: path, credentials } });
  await until(() => bucket.objects.size === 1 && [...bucket.objects.keys()][0]!.endsWith(".snap"));
  await database.close();
  const restored = start(t, { dataDir: scratchFolder(), restore: { path, credentials } });
  assert.throws(restored.connectSync, /await database\.ready\(\)/);
  await restored.ready();
  assert.deepEqual(column(restored.connectSync(), "PRAGMA quick_check"), ["ok"]);
});

test("Y5: the schema never needs a function of the program", (t) => {
  const { database, db } = open(t);
  db.function("Mine", { deterministic: true }, (a) => a);
  for (const sql of [
    "CREATE VIEW v AS SELECT mine(a) FROM t",
    'CREATE INDEX i ON t ("MINE"(a))',
    "CREATE TABLE u (a CHECK (mine(a)))",
    "CREATE TABLE u (a DEFAULT (mine(1)))",
    "ALTER TABLE t ADD b AS (mine(a))",
    "CREATE TRIGGER g AFTER INSERT ON t BEGIN SELECT defined_later(1); END",
    "CREATE TRIGGER g AFTER INSERT ON t BEGIN SELECT mine(1); END",
  ])
    assert.throws(() => db.exec(sql), /only built-in functions|unsafe use of/, sql);
  db.exec(`CREATE VIRTUAL TABLE words USING fts5(a);
    CREATE VIEW v AS SELECT bm25(words), a ->> 1, CURRENT_TIME, uuid(), iif(a LIKE 1, 2, 3),
      sum(a) OVER (ROWS (1) PRECEDING)
    FROM words, json_each(a) WHERE words MATCH 'a' AND a REGEXP vector32(a)`);
  db.exec("CREATE TABLE copied AS SELECT mine(1) AS a; CREATE INDEX i ON t (lower(a))");
  assert.throws(() => db.function("lower", String), /schema uses lower/);
  db.function("upper", String);
  database.connectSync().exec("CREATE TABLE u (a CHECK (upper(a) = a))");
  for (const sql of ["INSERT INTO u VALUES ('a')", "SELECT * FROM u", "SELECT * FROM u"])
    assert.throws(() => db.exec(sql), /schema uses upper/);
});

test("a stack overflow in a statement leaves the connection usable, and writes nothing", (t) => {
  const { database, db } = open(t);
  const overflow = (): number => 1 + overflow();
  db.function("overflow", overflow);
  assert.throws(() => db.exec("INSERT INTO t VALUES (1), (overflow())"), RangeError);
  const read = db.prepare("SELECT count(*) FROM t").pluck();
  const descend = (): number => (read.get() as number) + descend();
  assert.throws(db.transaction(() => db.exec("INSERT INTO t VALUES (2)") && descend()));
  database.connectSync().exec("INSERT INTO t VALUES (vector_extract('[3]'))");
  assert.deepEqual(column(db), ["[3]"]);
});

test("what cannot work names the way out", (t) => {
  const { database, db } = open(t);
  assert.throws(() => db.loadExtension("vec0"), /function\(\)/);
  assert.throws(() => db.table("files", {}), /json_each/);
  assert.throws(() => db.serialize(), /snapshot/);
  assert.throws(() => db.backup("copy.db"), /backups option/);
  assert.throws(() => database.connectSync("app.db" as never), /no file name/);
  assert.throws(() => database.connectSync({ timeout: -1 }), /"timeout"/);
});

test("calls fail after a failed start, a close and the death of the thread", async (t) => {
  assert.throws(() => open(t, { dataDir: process.execPath }), { code: "CLOSED", message: /directory/ });
  const closed = open(t);
  closed.db.exec("BEGIN; INSERT INTO t VALUES (1)");
  await closed.database.close();
  assert.throws(() => closed.db.exec("COMMIT"), { code: "CLOSED" });
  closed.db.exec("ROLLBACK").prepare("PRAGMA foreign_keys = ON").run();
  assert.equal(closed.db.close().open, false);
  await sleep(0);
  const started = once(process, "worker");
  const { database, db } = open(t, { dataDir: scratchFolder() });
  const [thread] = (await started) as [Worker];
  await Promise.all([thread.terminate(), database.crashed]);
  assert.throws(() => column(db), { code: "CLOSED" });
});

const CRASHED = {
  code: "CLOSED",
  message: /^replica 1 has stopped, because its thread has crashed.*open the database again/,
};

test("Y3 dead thread: a program that never yields gets the same error as one that does, and can start again", async (t) => {
  const { database, db, dataDir, stall, kill } = openWithThread(t);
  const insert = db.prepare("INSERT INTO t VALUES (1)");
  insert.run();
  const rows = db.prepare("WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i FROM n").iterate();
  const writer = database.connectSync();
  stall();
  kill();
  assert.throws(() => repeat(() => writer.exec("INSERT INTO t VALUES (2)")), CRASHED);
  assert.throws(() => repeat(() => rows.next()), CRASHED);
  for (const call of [insert.run.bind(insert), () => column(db), () => column(database.connectSync())])
    assert.throws(call, CRASHED);
  assert.throws(() => db.transaction(column)(db), CRASHED);
  assert.equal(writer.close().open, false);
  assert.deepEqual(column(start(t, { dataDir }).connectSync(PATIENT)), [1]);

  const early = db
    .transaction(() => {})
    .async()
    .catch((error: Error) => error);
  assert.match((await database.crashed).message, /exited/);
  assert.throws(() => column(db), (await early)!);
});

test("Y3 dead reads: reads that need no answer from the thread notice its death too", async (t) => {
  const { db, kill } = openWithThread(t);
  column(db);
  kill();
  assert.throws(() => repeat(() => column(db)), CRASHED);

  const other = openWithThread(t);
  const body = JSON.stringify({
    requests: [{ type: "execute", stmt: { sql: "SELECT 1" } }, { type: "close" }],
  });
  const read = () => other.database.fetch("http://synod/v2/pipeline", { method: "POST", body });
  assert.ok((await read()).ok);
  other.db.exec("BEGIN; INSERT INTO t VALUES (1)");
  other.kill();
  assert.throws(() => repeat(() => column(other.db)), CRASHED);
  assert.match(await (await read()).text(), /CLOSED/);
});

test("Y3 dead commit: a commit that is in flight when the thread dies has an unknown outcome", (t) => {
  const { db, stall, kill } = openWithThread(t);
  db.exec("BEGIN; INSERT INTO t VALUES (1)");
  stall();
  // The first nap comes after the commit has been sent.
  t.mock.method(Atomics, "wait", kill, { times: 1 });
  assert.throws(() => db.exec("COMMIT"), { code: "OUTCOME_UNKNOWN", message: /its thread has crashed/ });
});

test("Y3 dead blocks: a statement that waits for a block when the thread dies invites no retry", (t) => {
  const { database, stall, kill } = startWithThread(t);
  const db = database.connectSync(PATIENT);
  const { postMessage } = MessagePort.prototype;
  t.mock.method(MessagePort.prototype, "postMessage", function (this: MessagePort, ...values: [unknown]) {
    if (inspect(values, { depth: 3 }).includes("readBlocks")) {
      t.mock.restoreAll();
      stall();
      kill();
    }
    return postMessage.apply(this, values);
  });
  db.exec("CREATE TABLE t (a)");
  assert.throws(() => column(database.connectSync(PATIENT)), CRASHED);
});

test("Y3 stalled thread: one that is silent for too long fails calls, but is not taken for dead", (t) => {
  const { db, stall, resume } = openWithThread(t);
  db.exec("BEGIN; INSERT INTO t VALUES (1)");
  stall();
  // Silence is counted in naps, so shorter ones spare the test most of the wait.
  const { wait } = Atomics;
  const naps = t.mock.method(Atomics, "wait", (words: Int32Array, at: number, seen: number) =>
    wait(words, at, seen, 10),
  );
  assert.throws(() => db.exec("COMMIT"), { code: "OUTCOME_UNKNOWN", message: /has not answered/ });
  assert.throws(() => db.exec("ROLLBACK; INSERT INTO t VALUES (2)"), { code: "SQLITE_BUSY" });
  naps.mock.restore();
  resume();
  const insert = (): never => {
    db.exec("INSERT INTO t VALUES (3)");
    throw new Error("it is written");
  };
  assert.throws(() => repeat(insert), /it is written/);
  assert.deepEqual(column(db, "SELECT a FROM t WHERE a > 1"), [3]);
});

test("a connection works behind a Proxy, as that of better-sqlite3 does", (t) => {
  const { database } = open(t);
  const lazy = database.connectSync();
  for (const db of [
    new Proxy({} as SyncDatabase, { get: (_, name, receiver) => Reflect.get(lazy, name, receiver) }),
    new Proxy(new database.betterSqlite3("synod"), {}),
  ]) {
    db.defaultSafeIntegers().unsafeMode().exec("DELETE FROM t");
    db.function("one", () => 1n).aggregate("total", { start: 2n, step: (sum) => sum });
    db.transaction(() => assert.ok(db.exec("INSERT INTO t VALUES (one())").inTransaction))();
    assert.deepEqual(column(db, "SELECT a + total() FROM t"), [3n]);
    assert.equal(db.pragma("user_version", { simple: true }), 0n);
    assert.equal(db.close().open, false);
  }
});

test("close frees a connection despite a function's reference to it, and frees its functions", async (t) => {
  const { database, db: kept } = open(t);
  const useAndClose = (db: SyncDatabase): WeakRef<object> => {
    const request = { db };
    db.function("is_open", () => Number(request.db.open));
    assert.deepEqual(db.transaction(() => column(db, "SELECT is_open()"))(), [1]);
    db.close();
    return new WeakRef(request);
  };
  const requests = [useAndClose(database.connectSync()), useAndClose(kept)];
  setFlagsFromString("--expose-gc");
  await until(() => {
    runInNewContext("gc")();
    return requests.every((request) => request.deref() === undefined);
  });
  assert.equal(kept.open, false);
});

test("pragmas that programs check answer with what was set, and a rollback still works", (t) => {
  const { db } = open(t);
  assert.deepEqual(db.pragma("journal_mode = WAL"), [{ journal_mode: "wal" }]);
  assert.deepEqual(db.prepare("PRAGMA journal_mode = OFF").get(), { journal_mode: "off" });
  assert.deepEqual(db.pragma("synchronous = NORMAL"), []);
  assert.deepEqual(db.pragma("wal_autocheckpoint = -5"), [{ wal_autocheckpoint: 0 }]);
  db.exec("PRAGMA temp_store = MEMORY; BEGIN; INSERT INTO t VALUES (1); ROLLBACK");
  assert.deepEqual(column(db), []);
  assert.deepEqual(db.pragma("synchronous"), [{ synchronous: 1 }]);
  assert.deepEqual(column(db, "PRAGMA temp_store"), [2]);
  db.pragma("writable_schema = ON");
  assert.throws(() => db.prepare("DELETE FROM sqlite_schema"), /writable_schema has no effect/);
});

test("async runs its callback later, in its caller's context, and commits it as a transaction of its own", async (t) => {
  const { database, db } = open(t, { dataDir: scratchFolder() });
  const request = new AsyncLocalStorage<number>();
  const add = db.transaction(function (this: unknown, value: unknown) {
    db.prepare("INSERT INTO t VALUES (?)").run(value);
    if (value === "thrown") throw new RangeError("no");
    return value === "promised" ? Promise.resolve() : [this, request.getStore()];
  });
  const calls = ["a", "thrown", "promised", "b"].map((value, i) =>
    request.run(i, () => add.async.call("self", value)).catch(String),
  );
  db.exec("INSERT INTO t VALUES ('first')");
  assert.deepEqual(await Promise.all(calls), [
    ["self", 0],
    "RangeError: no",
    "TypeError: Transaction function cannot return a promise",
    ["self", 3],
  ]);
  assert.deepEqual(column(db), ["first", "a", "b"]);
  await assert.rejects(db.transaction(() => db.exec("nonsense")).async(), database.betterSqlite3.SqliteError);
  await assert.rejects(db.transaction(async () => assert.fail("it has begun")).async(), /remove its async/);
  const reader = database.connectSync({ readonly: true });
  assert.deepEqual(await reader.transaction(column).async(reader), ["first", "a", "b"]);
});

test("async rejects inside a transaction, waits for an iterator, and ends with its connection", async (t) => {
  const { database, db } = open(t);
  const add = db.transaction(() => db.exec("INSERT INTO t VALUES (1)") && undefined);
  const [inner] = await db.transaction(() => [add.async().catch(String)]).async();
  assert.match((await inner)!, /cannot be called inside a transaction/);
  const rows = db.prepare("SELECT 1").iterate();
  const waiting = add.async();
  await sleep(50);
  assert.deepEqual(column(db), []);
  rows.return!();
  await waiting;
  const never = add.async();
  db.close();
  await assert.rejects(never, { code: "CLOSED", name: "SqliteError" });
  await assert.rejects(add.async(), /not open/);
  const other = database.connectSync();
  assert.deepEqual(column(other), [1]);
  await Promise.all([
    assert.rejects(other.transaction(() => {}).async(), { code: "CLOSED" }),
    database.close(),
  ]);
});

test("Y2: a synchronous write finishes a large commit of async, and a stream of them starves no callback", async (t) => {
  const { database, db } = open(t, { dataDir: scratchFolder() });
  const other = database.connectSync(PATIENT);
  const large = db.transaction(() => {
    db.exec("INSERT INTO t VALUES (randomblob(5e6))");
    assert.throws(() => other.exec("INSERT INTO t VALUES (0)"), /another transaction of this process/);
    queueMicrotask(() => other.exec("INSERT INTO t VALUES (1)"));
  });
  await large.async();
  assert.deepEqual(column(db, "SELECT length(a) FROM t"), [5e6, 1]);
  let hasRun = false;
  const call = db.transaction(() => (hasRun = true)).async();
  const writeOn = async (): Promise<void> => {
    for (; !hasRun; await nextTurn()) db.transaction(() => db.exec("INSERT INTO t VALUES (2)"))();
  };
  await Promise.all([call, writeOn(), writeOn()]);
});

test("callers that alternate between async and synchronous writes leave the event loop its turns", async (t) => {
  const { db } = open(t);
  const insert = db.prepare("INSERT INTO t VALUES (1)");
  // No two of these fit into one batch, so there is always a commit whose answer a synchronous write can take.
  const slow = db.transaction(() => void [insert.run(), block(5)]);
  let turns = 0;
  let isOver = false;
  const counting = (async () => {
    for (; !isOver; await nextTurn()) turns += 1;
  })();
  const caller = async (): Promise<boolean> => {
    let hasAlwaysWaited = true;
    for (let i = 0; i < 10; i += 1) {
      const before = turns;
      await slow.async();
      insert.run();
      hasAlwaysWaited &&= turns > before;
    }
    return hasAlwaysWaited;
  };
  const verdicts = await Promise.all(Array.from({ length: 8 }, caller));
  isOver = true;
  await counting;
  assert.deepEqual(verdicts, Array(8).fill(true));
});

test("a stack overflow in a callback of async commits no part of it", async (t) => {
  const { db } = open(t);
  const read = db.prepare("SELECT count(*) FROM t").pluck();
  const descend = (): number => (read.get() as number) + descend();
  const add = db.transaction(
    (value: number) => db.exec(`INSERT INTO t VALUES (${value})`) && value === 2 && descend(),
  );
  const outcomes = await Promise.allSettled([1, 2, 3].map((value) => add.async(value)));
  assert.equal(outcomes[1]!.status, "rejected");
  assert.deepEqual(
    column(db),
    [1, 3].filter((value) => outcomes[value - 1]!.status === "fulfilled"),
  );
});

test("iterate in a transaction keeps its rows in a file, once the program writes beside it", (t) => {
  const { db } = open(t, { dataDir: scratchFolder() });
  db.exec(`INSERT INTO t SELECT zeroblob(100000) FROM ${numbers(50)}`).unsafeMode();
  const insert = db.prepare("INSERT INTO t VALUES (?)");
  db.transaction(() => {
    for (const row of db.prepare<[], { a: Buffer }>("SELECT a FROM t").iterate())
      insert.run(row.a.subarray(1));
  })();
  assert.deepEqual(column(db, "SELECT count(*) FROM t WHERE a = zeroblob(99999)"), [50]);
});

test("an integrity check finds a sound FTS5 table sound after another connection's write, and loses nothing", (t) => {
  const { database, db } = open(t);
  const other = database.connectSync(PATIENT);
  db.exec("CREATE VIRTUAL TABLE notes USING fts5(body); INSERT INTO notes VALUES ('apples')");
  db.pragma("recursive_triggers = ON");
  const search = db.prepare("SELECT body FROM notes WHERE notes MATCH 'apples' ORDER BY bm25(notes)");
  const check = db.prepare("SELECT * FROM pragma_integrity_check").pluck();
  search.all();
  other.exec("INSERT INTO notes VALUES ('pears')");
  assert.deepEqual(column(db, "PRAGMA integrity_check"), ["ok"]);
  assert.equal([...search.iterate()].length, 1);
  other.exec("INSERT INTO notes VALUES ('plums')");
  assert.deepEqual([...check.iterate()], ["ok"]);
  assert.deepEqual(
    [column(db, "PRAGMA recursive_triggers"), column(db, "SELECT last_insert_rowid()")],
    [[1], [1]],
  );
  db.exec("CREATE TEMP TABLE kept (a); INSERT INTO kept VALUES (1)");
  check.all();
  assert.deepEqual(column(db, "SELECT a FROM kept"), [1]);
});

// The rules of `async`, clause by clause, in virtual time. `certain-outcomes.test.ts` has rules 8 and 9.
import assert from "node:assert/strict";
import { numbers } from "./cluster-for-tests.js";
import { watch } from "./program/live-query.js";
import { MAX_WAITING_CALLBACKS } from "./program/sync/callback-queue.js";
import { runAsync } from "./sync-for-tests.js";
import {
  AT_ONCE_MS,
  COUNT,
  type Connection,
  INSERT,
  overload,
  type Scene,
  scene,
  TIMEOUT_MS,
} from "./sync-scenes-for-tests.js";

const BUSY = { code: "SQLITE_BUSY" };
const ROWS = "SELECT group_concat(a) FROM t";
/** It needs three pieces. */
const LARGE = `INSERT INTO t SELECT randomblob(10000) FROM ${numbers(250)}`;

/** Resolves with the first value of the last statement. */
function later({ session, runNow }: Connection, ...statements: string[]): Promise<unknown> {
  return runAsync(session, () => statements.map(runNow).at(-1));
}

/** Resolves when the callback has run, with the call, whose commit is then in flight. */
function untilRun({ session, runNow }: Connection, sql: string): Promise<{ call: Promise<unknown> }> {
  return new Promise((resolve) => {
    const call = runAsync(session, () => {
      runNow(sql);
      resolve({ call });
    });
  });
}

function delayProposals({ cluster, own }: Scene, ms: number): void {
  const { replica } = cluster.life(own.id);
  const propose = replica.propose.bind(replica);
  replica.propose = (entry) => cluster.sleep(ms).then(() => propose(entry));
}

scene("Y6 shared entry: callbacks of several connections run in order, and share one", async (given) => {
  const connections = [given, given.connect()];
  const { length } = given.cluster.log;
  const calls = [1, 2, 3].map((i) => later(connections[i % 2]!, `INSERT INTO t VALUES (${i})`, ROWS));
  assert.deepEqual(await Promise.all(calls), ["1", "1,2", "1,2,3"]);
  assert.equal(given.cluster.log.length, length + 1);
});

scene("Y6 short turn: a batch ends after a few milliseconds, and the next has the rest", async (given) => {
  const { length } = given.cluster.log;
  await Promise.all(Array.from({ length: 100 }, () => later(given, INSERT)));
  assert.ok(given.cluster.log.length > length + 1);
  assert.equal(await given.run(COUNT), 100n);
});

scene(
  "Y6 own transaction: an error, also of a deferred foreign key, affects no other callback",
  async (given) => {
    await given.run("CREATE TABLE u (id PRIMARY KEY, up REFERENCES u DEFERRABLE INITIALLY DEFERRED)");
    const outcomes = await Promise.allSettled([
      later(given, INSERT),
      later(given, INSERT, "INSERT INTO u VALUES (1, 2)"),
      later(given, "INSERT INTO u VALUES (2, NULL)"),
      later(given, INSERT, "INSERT OR ROLLBACK INTO u VALUES (2, NULL)"),
      later(given, INSERT, "COMMIT", "nonsense"),
      later(given, COUNT),
    ]);
    assert.deepEqual(
      outcomes.map((outcome) => (outcome.status === "rejected" ? outcome.reason.message : outcome.value)),
      [
        undefined,
        "FOREIGN KEY constraint failed",
        undefined,
        "UNIQUE constraint failed: u.id",
        "a callback of async() cannot end its transaction: return, or throw",
        1n,
      ],
    );
  },
);

scene("Y6 rolled back: a callback that goes on after OR ROLLBACK commits nothing", async (given) => {
  const { run, runNow, session } = given;
  await run("CREATE TABLE u (a NOT NULL)");
  const call = runAsync(session, () => {
    assert.throws(() => runNow("INSERT OR ROLLBACK INTO u VALUES (NULL)"), /NOT NULL/);
    runNow(INSERT);
  });
  await assert.rejects(call, { code: "SQLITE_ABORT" });
  assert.equal(await run(COUNT), 0n);
});

scene(
  "Y6 open transaction: a callback waits for its end, and those of other connections do not",
  async (given) => {
    const { run, cluster } = given;
    const call = later(given, ROWS);
    await run("BEGIN");
    await later(given.connect(), INSERT);
    await run("INSERT INTO t VALUES (2)");
    await cluster.sleep(100);
    await run("COMMIT");
    assert.equal(await call, "1,2");
  },
);

scene(
  "Y6 iterator: a callback waits for it, but only until its timeout",
  async ({ session, failsWithin }) => {
    const call = runAsync(session, () => assert.fail("it has run"), { hasIterator: () => true });
    await failsWithin(TIMEOUT_MS + 2 * AT_ONCE_MS, call, { ...BUSY, message: /an iterator was open/ });
  },
);

scene("Y6 timeout: each callback waits for the lock as long as its connection says", async (given) => {
  const { leader, cluster, failsWithin } = given;
  const patient = given.connect();
  await patient.run("PRAGMA busy_timeout = 3000");
  const holder = await leader.client.begin();
  const first = later(patient, INSERT);
  await cluster.sleep(AT_ONCE_MS);
  await failsWithin(TIMEOUT_MS + 2 * AT_ONCE_MS, later(given, INSERT), BUSY);
  await holder.execute("COMMIT");
  await first;
  assert.equal(await given.run(COUNT), 1n);
});

scene("Y6 no majority: a callback waits for one, although synchronous calls fail at once", async (given) => {
  const { run, own, cluster } = given;
  await run("PRAGMA busy_timeout = 5000");
  given.sync.endCallback();
  cluster.isolate(own.id);
  await assert.rejects(given.connect().run(COUNT), BUSY);
  await Promise.all([later(given, INSERT), cluster.sleep(500).then(() => cluster.heal())]);
});

scene(
  "Y3 probe: the timeout of a callback does not make reads fail while a majority answers",
  async (given) => {
    const { run, leader, cluster, sync } = given;
    await leader.client.begin();
    for (const id of cluster.ids) cluster.isolate(id, { delay: 20, jitter: 0 });
    const call = assert.rejects(later(given, INSERT), { ...BUSY, message: /timeout/ });
    await cluster.sleep(TIMEOUT_MS + 10);
    sync.endCallback();
    await Promise.all([call, run(COUNT)]);
  },
);

scene("Y6 limit: the queue has one", async (given) => {
  const blocked = { hasIterator: () => true };
  const calls = Array.from({ length: MAX_WAITING_CALLBACKS }, () =>
    runAsync(given.session, () => {}, blocked),
  );
  await assert.rejects(later(given.connect(), INSERT), { ...BUSY, message: /already waiting/ });
  given.session.close();
  await Promise.allSettled(calls);
});

scene(
  "Y6 close: a callback that has not begun never does, and one that has run gets its outcome",
  async (given) => {
    const { call } = await untilRun(given, INSERT);
    const waiting = later(given, INSERT);
    given.session.close();
    await Promise.all([call, assert.rejects(waiting, { code: "CLOSED" })]);
    assert.equal(await given.connect().run(COUNT), 1n);
  },
);

scene("a read-only connection runs its callbacks while others wait for the lock", async (given) => {
  const holder = await given.leader.client.begin();
  const call = later(given, INSERT);
  await given.cluster.sleep(AT_ONCE_MS);
  assert.equal(
    await given.connect(true).session.enqueue(
      () => false,
      () => 7,
    ),
    7,
  );
  await Promise.all([holder.execute("COMMIT"), call]);
});

scene("Y7 read: the connection of a commit in flight neither sees it nor waits for it", async (given) => {
  delayProposals(given, 500);
  const { call } = await untilRun(given, INSERT);
  assert.equal(await given.run(COUNT), 0n);
  await call;
  assert.equal(await given.run(COUNT), 1n);
});

scene("Y7 schema: a connection does not take the table of a lost commit for another", async (given) => {
  const { run, leader } = given;
  overload(given);
  await assert.rejects(later(given, "CREATE TABLE lost (a)"), BUSY);
  // This schema gets the same number as the lost one.
  await leader.client.execute("CREATE TABLE kept (a)");
  await assert.rejects(run("SELECT * FROM lost"), /no such table/);
});

scene("Y7 temporary: a read waits for a commit that has changed its temporary tables", async (given) => {
  const { run } = given;
  await run("CREATE TEMP TABLE x (a)");
  await Promise.all([
    later(given, "INSERT INTO x VALUES (1)", INSERT),
    later(given, "INSERT INTO x VALUES (2)"),
  ]);
  assert.equal(await run("SELECT count(*) FROM x"), 2n);
  overload(given);
  const { call } = await untilRun(given, "CREATE TABLE u AS SELECT * FROM x");
  await Promise.all([
    assert.rejects(call, BUSY),
    assert.rejects(run("SELECT count(*) FROM x"), /lost its temporary tables/),
  ]);
});

scene("Y7 unknown: only the callbacks that have written get that outcome", async (given) => {
  const { own, cluster, session, runNow } = given;
  const writer = runAsync(session, () => {
    runNow(INSERT);
    cluster.isolate(own.id);
  });
  await Promise.all([
    assert.rejects(writer, { code: "OUTCOME_UNKNOWN" }),
    assert.rejects(later(given, COUNT), BUSY),
  ]);
});

scene("Y2 overtakes: a synchronous write goes ahead of callbacks that have yet to run", async (given) => {
  const { run, leader, cluster } = given;
  const holder = await leader.client.begin();
  const call = later(given, "INSERT INTO t VALUES (2)", ROWS);
  await cluster.sleep(50);
  await Promise.all([run(INSERT), holder.execute("COMMIT")]);
  assert.equal(await call, "1,2");
});

scene(
  "Y2 renewal: callbacks ask for their turn again during that write, so the next cannot starve them",
  async (given) => {
    const { run, own, leader, cluster, connect } = given;
    const holder = await leader.client.begin();
    const call = later(given, ROWS);
    await cluster.sleep(50);
    await run("BEGIN");
    await Promise.all([run(INSERT), holder.execute("COMMIT")]);
    await cluster.sleep(1);
    assert.equal(own.sessions.context.openWork.list().length, 2);
    await run("COMMIT");
    assert.deepEqual([await call, await connect().run(ROWS)], ["1", "1"]);
  },
);

scene("Y2 pieces: a synchronous write sends those of a batch, without the event loop", async (given) => {
  const { call } = await untilRun(given, LARGE);
  given.sync.stallEventLoop();
  await given.run(INSERT);
  await call;
  assert.equal(await given.run(COUNT), 251n);
});

scene(
  "Y2 place: it keeps its place ahead of the program's transactions while it sends them",
  async (given) => {
    const { call } = await untilRun(given, LARGE);
    const waiting = given.own.client.begin();
    await Promise.all([given.run(INSERT), call]);
    assert.deepEqual((await (await waiting).execute(COUNT)).rows, [[251n]]);
  },
);

scene(
  "Y6 starved: a callback that synchronous writes keep overtaking fails at its timeout",
  async (given) => {
    const { run, cluster, sync, failsWithin } = given;
    const call = later(given, INSERT);
    await cluster.sleep(0);
    sync.stallEventLoop();
    let isOver = false;
    const writeOn = async (): Promise<void> => {
      for (; !isOver; await cluster.sleep(100)) await run(INSERT);
    };
    const writing = writeOn();
    await failsWithin(TIMEOUT_MS + 200, call, BUSY).finally(() => {
      isOver = true;
    });
    await writing;
  },
);

scene("Y7 full: on a full disk, only the callbacks that need room get that error", async (given) => {
  const { run, own, cluster } = given;
  await run(INSERT);
  const { pages } = cluster.life(own.id);
  pages.chain.append = async () => ({ kind: "noRoom", message: "the disk is full" });
  await Promise.all([
    assert.rejects(later(given, "DELETE FROM t"), BUSY),
    assert.rejects(later(given, "INSERT INTO t VALUES (zeroblob(9000))"), { code: "SQLITE_FULL" }),
  ]);
});

scene("B4 pieces: a program that hangs between them gives up its turn", async (given) => {
  const { leader } = given;
  const { call } = await untilRun(given, LARGE);
  const resume = given.sync.stallEventLoop();
  await leader.client.execute(INSERT);
  resume();
  await assert.rejects(call, /idleTransactionMs/);
  assert.equal(await given.run(COUNT), 1n);
});

scene("Y2 fair: callbacks do not overtake the program's waiting transactions", async (given) => {
  const { own, leader, cluster } = given;
  const holder = await leader.client.begin();
  const waiting = own.client.begin();
  await cluster.sleep(50);
  const call = later(given, ROWS);
  await cluster.sleep(50);
  await holder.execute("COMMIT");
  const stream = await waiting;
  await stream.execute(INSERT);
  await stream.execute("COMMIT");
  assert.equal(await call, "1");
});

scene("a callback wakes live queries, and runs in exclusive work", async (given) => {
  const { own } = given;
  const watching = watch(own.program.replica, () => own.client.rows(COUNT), ["t"], undefined);
  assert.deepEqual((await watching.next()).value, [[0n]]);
  await own.exclusively(() => later(given, "ALTER TABLE t ADD b", "INSERT INTO t VALUES (1, 2)"));
  assert.deepEqual((await watching.next()).value, [[1n]]);
  await watching.return();
});

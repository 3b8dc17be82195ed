// The rules of synchronous connections, clause by clause, in virtual time.
import assert from "node:assert/strict";
import { FIRST_ID } from "./blocks/blocks.js";
import type { Entry } from "./blocks/changes/entry.js";
import { TIMEOUTS } from "./cluster-for-tests.js";
import { drive, openCursor, SAME } from "./sync-for-tests.js";
import {
  AT_ONCE_MS,
  COUNT,
  INSERT,
  insertInVain,
  overload,
  scene,
  TIMEOUT_MS,
} from "./sync-scenes-for-tests.js";
import { plainQuery } from "./tasks/runner.js";

const OWN_THREAD = { code: "SQLITE_BUSY", message: /another transaction of this process/ };
const NO_MAJORITY = { code: "SQLITE_BUSY", message: /majority/ };

scene(
  "Y1 next callback: only the reads of one callback share a catch-up",
  async ({ run, cluster, own, sync }) => {
    await run(COUNT);
    cluster.isolate(own.id);
    assert.equal(await run(COUNT), 0n);
    sync.endCallback();
    await assert.rejects(run(COUNT), NO_MAJORITY);
  },
);

scene("Y1 polling: a long callback catches up again", async ({ run, cluster, own }) => {
  await run(COUNT);
  cluster.isolate(own.id);
  await cluster.sleep(11);
  await assert.rejects(run(COUNT), NO_MAJORITY);
});

scene(
  "Y1 own writes: a read sees the program's asynchronous write, whatever age is allowed",
  async ({ run, own }) => {
    assert.equal(await run(COUNT), 0n);
    await own.client.execute(INSERT);
    assert.equal(await run(COUNT), 1n);
  },
  { maxAgeMs: 60_000 },
);

scene(
  "Y1 paused slot: a read sees a commit that is applied, although its slot has not ended",
  async ({ run, own, cluster }) => {
    const { replica, machine } = cluster.life(own.id);
    let isStuck = true;
    Object.assign(machine, {
      *applyInSteps(entry: Entry) {
        while (entry.kind === "abort" && isStuck) yield;
        return machine.apply(entry);
      },
    });
    // Otherwise no virtual time would pass between its steps.
    replica.clock.soon = (task) => void replica.clock.at(replica.clock.now() + 0.1, task);
    const propose = replica.propose.bind(replica);
    replica.propose = async (entry) =>
      (await Promise.all([propose(entry), propose({ kind: "abort", id: FIRST_ID })]))[0];
    assert.equal(await run(COUNT), 0n);
    const { version } = machine.durable.state.current;
    const inserted = own.client.execute(INSERT);
    while (machine.durable.state.current.version === version) await cluster.sleep(1);
    assert.equal(await run(COUNT), 1n);
    isStuck = false;
    await inserted;
  },
  { maxAgeMs: 60_000 },
);

scene(
  "Y1 cursor: it keeps its state and its pin until it ends, and no longer",
  async ({ run, session, cluster, own }) => {
    const { pins } = cluster.life(own.id).machine.durable.state;
    await run(INSERT);
    const cursor = await drive(openCursor(session, plainQuery("SELECT a FROM t")));
    await own.client.execute("DELETE FROM t");
    assert.equal(await run(COUNT), 0n);
    await cluster.sleep(1000);
    assert.deepEqual(cursor.next().value, [1n]);
    cursor.close();
    await cluster.sleep(AT_ONCE_MS);
    assert.ok(pins.isEmpty);
  },
);

scene(
  "Y2 stream: a write fails at once beside an asynchronous transaction",
  async ({ run, own, failsWithin }) => {
    await (await own.client.begin()).execute(INSERT);
    await failsWithin(AT_ONCE_MS, run(INSERT), OWN_THREAD);
  },
);

scene(
  "Y2 connection: a write fails at once beside a synchronous transaction",
  async ({ run, connect, failsWithin }) => {
    await connect().run("BEGIN IMMEDIATE");
    await failsWithin(AT_ONCE_MS, run(INSERT), OWN_THREAD);
  },
);

scene(
  "Y2 late grant: a write notices a holder whose turn begins after it has gone to sleep",
  async ({ run, own, cluster, failsWithin }) => {
    const { context } = own.sessions;
    const catchUp = context.catchUp.bind(context);
    context.catchUp = () => {
      context.catchUp = catchUp;
      return cluster.sleep(200).then(catchUp);
    };
    const begun = own.client.begin();
    await cluster.sleep(100);
    await failsWithin(100 + AT_ONCE_MS, run(INSERT), OWN_THREAD);
    await begun;
  },
);

scene(
  "Y2 ahead: a write overtakes the program's transactions that still wait",
  async ({ run, own, leader, cluster }) => {
    const holder = await leader.client.begin();
    const waiting = own.client.begin();
    await cluster.sleep(50);
    await Promise.all([run(INSERT), cluster.sleep(50).then(() => holder.execute("COMMIT"))]);
    assert.deepEqual((await (await waiting).execute(COUNT)).rows, [[1n]]);
  },
);

scene("Y3 timeout: a write waits no longer for the lock", async ({ run, leader, failsWithin }) => {
  await leader.client.begin();
  await failsWithin(TIMEOUT_MS + AT_ONCE_MS, run(INSERT), { code: "SQLITE_BUSY", message: /timeout/ });
});

scene("Y3 withdrawn: a write that has timed out takes no turn later", async ({ run, leader, cluster }) => {
  const holder = await leader.client.begin();
  await assert.rejects(run(INSERT), { code: "SQLITE_BUSY" });
  await holder.execute("COMMIT");
  await cluster.sleep(100);
  await run(INSERT);
  assert.equal(await run(COUNT), 1n);
});

scene("Y3 overload: a commit that the log does not take in time is never written", async (given) => {
  const { run, cluster, failsWithin } = given;
  const relieve = overload(given);
  await failsWithin(TIMEOUT_MS + 100, run(INSERT), { code: "SQLITE_BUSY" });
  relieve();
  await cluster.sleep(100);
  assert.equal(await run(COUNT), 0n);
});

scene(
  "Y3 proposed: a commit whose answer gets lost is unknown, and the next call fails at once",
  async ({ run, own, cluster, failsWithin }) => {
    await run("BEGIN");
    await run(INSERT);
    cluster.isolate(own.id);
    await assert.rejects(run("COMMIT"), { code: "OUTCOME_UNKNOWN" });
    await failsWithin(AT_ONCE_MS, run(COUNT), NO_MAJORITY);
  },
);

scene(
  "Y3 fail fast: without a majority only the first call waits, and all work again with one",
  async ({ run, own, cluster, failsWithin }) => {
    cluster.isolate(own.id);
    await failsWithin(TIMEOUT_MS + 300, run(COUNT), NO_MAJORITY);
    for (const sql of [COUNT, INSERT, "BEGIN IMMEDIATE"]) {
      await failsWithin(AT_ONCE_MS, run(sql), NO_MAJORITY);
      await cluster.sleep(4000);
    }
    cluster.heal();
    await cluster.sleep(2000);
    await run(INSERT);
  },
);

scene(
  "Y3 open transaction: its commit fails at once too when the majority is known to be gone",
  async ({ run, connect, own, cluster, failsWithin }) => {
    await run("BEGIN");
    await run(INSERT);
    cluster.isolate(own.id);
    await assert.rejects(connect().run(COUNT), NO_MAJORITY);
    await failsWithin(AT_ONCE_MS, run("COMMIT"), NO_MAJORITY);
  },
);

scene(
  "Y3 forgotten: an idle transaction loses its turn, and a busy one keeps it",
  async ({ run, leader, cluster }) => {
    await run("BEGIN");
    for (let i = 0; i < 4; i += 1) {
      await run(INSERT);
      await cluster.sleep(TIMEOUTS.idleTransactionMs / 2);
    }
    await leader.client.execute(INSERT);
    await assert.rejects(run(COUNT));
    await assert.rejects(run("COMMIT"));
    assert.equal(await run(COUNT), 1n);
  },
);

scene(
  "Y3 lost transaction: only its first error and its COMMIT invite a retry",
  async ({ run, session, leader }) => {
    const holder = await leader.client.begin();
    await run("BEGIN");
    await assert.rejects(run(INSERT), { code: "SQLITE_BUSY" });
    await holder.execute("COMMIT");
    const lasting = { code: "SQLITE_ABORT", message: /run all of it again: database is locked/ };
    await assert.rejects(run(INSERT), lasting);
    await assert.rejects(drive(session.inspect(COUNT, () => null)), lasting);
    await assert.rejects(drive(openCursor(session, plainQuery(COUNT))), lasting);
    await assert.rejects(run("COMMIT"), { code: "SQLITE_BUSY" });
    assert.equal(await run(COUNT), 0n);
  },
);

scene(
  "a write in exclusive work that is overtaken invites no retry",
  async ({ run, own, leader, cluster }) => {
    const work = own.exclusively(async () => {
      await run(INSERT);
      cluster.isolate(own.id);
      await leader.client.execute(INSERT);
      cluster.heal();
      await cluster.sleep(2000);
      await run(INSERT);
    });
    await assert.rejects(work, { code: "SQLITE_ABORT", message: /another replica has written/ });
  },
);

scene("a cursor in a transaction reads no further than the program, beside other queries", async (given) => {
  const { run, session } = given;
  await run("BEGIN");
  await run(COUNT);
  const endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i FROM n";
  const cursor = await drive(openCursor(session, plainQuery(endless)));
  for (let i = 1n; i < 5n; i += 1n) assert.deepEqual([cursor.next().value, await run(COUNT)], [[i], 0n]);
  // Reading ahead would have taken the whole time limit, which SQLite's progress counts here.
  assert.ok(given.sync.context.host.now() < TIMEOUTS.statementTimeoutMs);
  cursor.close();
  await run("COMMIT");
});

for (const [where, before] of Object.entries({
  "in a transaction": "BEGIN",
  "beside temporary tables": "CREATE TEMP TABLE x (a)",
}))
  scene(`Y1 later writes: a cursor ${where} does not see them`, async ({ run, session }) => {
    for (const sql of [before, "INSERT INTO t VALUES (1), (x'02'), ('3')"]) await run(sql);
    const cursor = await drive(openCursor(session, plainQuery("SELECT a FROM t")));
    const rows = [cursor.next().value];
    await run("UPDATE t SET a = 0");
    if (session.isInTransaction) await run("COMMIT");
    for (let next = cursor.next(); !next.done; next = cursor.next()) rows.push(next.value);
    assert.deepEqual(rows, [[1n], [new Uint8Array([2])], ["3"]]);
  });

scene("a cursor ends with the error of its lost transaction", async ({ run, session, cluster }) => {
  for (const sql of ["BEGIN", INSERT, INSERT]) await run(sql);
  const cursor = await drive(openCursor(session, plainQuery("SELECT a FROM t")));
  cursor.next();
  await cluster.sleep(2 * TIMEOUTS.idleTransactionMs);
  assert.throws(() => cursor.next(), /idleTransactionMs/);
  await run("ROLLBACK");
});

scene("Y4 begin: a transaction begun with BEGIN sees no row that gets lost", async (given) => {
  await insertInVain(given);
  await given.run("BEGIN");
  assert.equal(await given.run(COUNT), 0n);
});

scene("Y4 unconfirmed: a transaction() that has only read a lost row fails at its end", async (given) => {
  const { run } = given;
  await insertInVain(given);
  await run("BEGIN", true);
  assert.equal(await run(COUNT), 1n);
  await assert.rejects(run("COMMIT"), { code: "SQLITE_BUSY" });
  assert.equal(await run(COUNT), 0n);
});

scene("Y4 lost schema: a connection forgets the table of a lost commit", async (given) => {
  const { run, leader } = given;
  overload(given);
  await assert.rejects(run("CREATE TABLE lost (a)"), { code: "SQLITE_BUSY" });
  // This schema gets the same number as the lost one.
  await leader.client.execute("CREATE TABLE kept (a)");
  await assert.rejects(run("SELECT * FROM lost"), /no such table/);
});

scene("Y4 functions: they outlive a lost commit, as settings do", async (given) => {
  const { run, session } = given;
  await drive(session.define(SAME));
  await run("PRAGMA recursive_triggers = 1");
  overload(given);
  await assert.rejects(run(INSERT), { code: "SQLITE_BUSY" });
  assert.equal(await run("SELECT same(7)"), 7n);
  assert.equal(await run("PRAGMA recursive_triggers"), 1n);
});

scene(
  "Y5 direct only: no view of another connection can call the program's function",
  async ({ run, session, own }) => {
    await drive(session.define(SAME));
    await own.client.execute("CREATE VIEW v AS SELECT same(1)");
    await assert.rejects(run("SELECT * FROM v"), /unsafe use/);
  },
);

scene("Y5 built-in: no function replaces one that the schema uses", async ({ run, session }) => {
  await run("CREATE INDEX i ON t (abs(a))");
  await assert.rejects(drive(session.define({ ...SAME, name: "abs" })), /the schema uses abs/);
});

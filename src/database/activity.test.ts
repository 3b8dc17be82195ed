// What an operator sees of transactions and of the write lock, and what a kill does, in virtual time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { IN_WORKER, onCluster, type SqlReplica, TIMEOUTS } from "./cluster-for-tests.js";
import { NEW_CONNECTION } from "./engine/stream-values.js";
import { NOTE_MS } from "./program/quick-transaction.js";
import { LONG_HOLD_MS } from "./replica/sessions/lock-holds.js";
import { drive, rowsOf, SimulatedSync } from "./sync-for-tests.js";
import { plainQuery } from "./tasks/runner.js";

const INSERT = "INSERT INTO t VALUES ('secret', 42)";
const KILLED = { code: "SQLITE_INTERRUPT", message: /an operator has killed/ };

const workOn = ({ sessions }: SqlReplica) => sessions.context.openWork;
const countOn = async ({ client }: SqlReplica) => Number(await client.rows("SELECT count(*) FROM t"));
const killLast = (replica: SqlReplica) => workOn(replica).kill(workOn(replica).list().at(-1)!.id);

async function holdLock({ client }: SqlReplica) {
  const transaction = await client.begin();
  await transaction.execute(INSERT);
  return transaction;
}

function syncOn({ program, threads }: SqlReplica) {
  const session = new SimulatedSync(program, threads, TIMEOUTS).connect(3000);
  return (sql: string) => drive(rowsOf(session, plainQuery(sql)));
}

function scene(name: string, work: Parameters<typeof onCluster>[0]): void {
  test(name, () =>
    onCluster(
      async (...parts) => {
        await parts[0].client.execute("CREATE TABLE t (a, b)");
        await work(...parts);
      },
      { idleTransactionMs: 60_000 },
    ),
  );
}

scene(
  "a long hold has an alarm while it lasts, and writers that time out learn whose it is",
  async (own, other, cluster) => {
    const { alarms } = own.sessions.context;
    const transaction = await holdLock(own);
    const held = (seconds: number) => ({
      code: "SQLITE_BUSY",
      message: new RegExp(`replica ${own.id} has held the lock for ${seconds} s`),
    });
    await assert.rejects(syncOn(other)(INSERT), held(3));
    assert.equal(alarms.size, 0);
    await Promise.all([own, other].map(({ client }) => assert.rejects(client.execute(INSERT), held(18))));
    assert.match([...alarms].join(), /has held the write lock/);
    assert.equal(other.sessions.context.alarms.size, 0);
    await transaction.execute("COMMIT");
    await cluster.sleep(1100);
    assert.equal(alarms.size, 0);
    assert.equal((await workOn(other).activity()).writeLock, null);
  },
);

scene(
  "a replica that keeps the lock for many short writes has no long hold",
  async (own, _other, cluster) => {
    for (let ms = 0; ms < 1.2 * LONG_HOLD_MS; ms += 200) {
      const transaction = await holdLock(own);
      await cluster.sleep(200);
      assert.equal(own.sessions.context.alarms.size, 0);
      await transaction.execute("COMMIT");
    }
  },
);

scene("exclusive work holds the lock between its statements too", (own, other, cluster) =>
  own.exclusively(async () => {
    await cluster.sleep(3000);
    const { replica, heldMs, isExclusive } = (await workOn(other).activity()).writeLock!;
    assert.deepEqual([replica.id, Math.floor(heldMs / 1000), isExclusive], [own.id, 3, true]);
  }),
);

scene(
  "kill idle: the others go on, and nothing of the transaction can be committed",
  async (own, other, cluster) => {
    const transaction = await holdLock(own);
    await cluster.sleep(2 * NOTE_MS);
    const { state, hasLock, sql } = workOn(own).list()[0]!;
    assert.deepEqual([state, hasLock, sql], ["idle", true, "INSERT INTO t VALUES (?, ?)"]);
    assert.equal(await killLast(own), "killed");
    await other.client.execute(INSERT);
    for (const late of [INSERT, "COMMIT"]) await assert.rejects(transaction.execute(late), KILLED);
    await transaction.execute(INSERT);
    assert.equal(await countOn(other), 2);
    assert.deepEqual(workOn(own).list(), []);
  },
);

scene("kill running: the transaction ends even if its statement succeeds", async (own, other) => {
  const transaction = await holdLock(own);
  let killing: Promise<string> | undefined;
  // The worker has answered, and the call has yet to end.
  own.sessions.context.observations.noteResult = () => {
    killing ??= killLast(own);
  };
  await transaction.execute(`INSERT INTO t ${IN_WORKER}, 2`);
  assert.equal(await killing, "killed");
  await assert.rejects(transaction.execute("COMMIT"), KILLED);
  assert.equal(await countOn(other), 0);
});

scene("a writer that waits can be killed without the holder", async (own, other, cluster) => {
  const transaction = await holdLock(other);
  for (const write of [() => own.client.execute(INSERT), () => syncOn(own)(INSERT)]) {
    const failed = assert.rejects(write(), KILLED);
    await cluster.sleep(100);
    assert.equal(workOn(own).list()[0]!.state, "waiting");
    assert.equal(await killLast(own), "killed");
    await failed;
  }
  await transaction.execute("COMMIT");
  assert.equal(await countOn(own), 1);
});

scene("kill unknown: a commit on its way is not said to be rolled back", async (own, _other, cluster) => {
  const transaction = await holdLock(own);
  cluster.isolate(own.id);
  const failed = assert.rejects(transaction.execute("COMMIT"), { code: "OUTCOME_UNKNOWN" });
  await cluster.sleep(100);
  assert.equal(await killLast(own), "finished");
  await failed;
  cluster.heal();
});

scene("kill late: an id does not name the connection's next transaction", async (own) => {
  const transaction = await holdLock(own);
  const { id } = workOn(own).list()[0]!;
  for (const sql of ["COMMIT", "BEGIN", INSERT]) await transaction.execute(sql);
  assert.equal(await workOn(own).kill(id), "notFound");
  await transaction.execute("COMMIT");
});

scene("kill sync: a synchronous transaction loses the lock at once, and hears of it", async (own, other) => {
  const run = syncOn(own);
  for (const sql of ["BEGIN", INSERT]) await run(sql);
  assert.equal(await killLast(own), "killed");
  await other.client.execute(INSERT);
  for (const late of [INSERT, "COMMIT"]) await assert.rejects(run(late), KILLED);
  await run(INSERT);
  assert.equal(await countOn(other), 2);
});

scene("a rebuild that has dropped its table is not killed", async (own) => {
  const connection = own.sessions.connect(NEW_CONNECTION);
  for (const sql of [
    INSERT,
    "CREATE TABLE spare (a)",
    "INSERT INTO spare SELECT a FROM t",
    "DROP TABLE t",
    "CREATE TABLE t (a)",
  ])
    await connection.execute(plainQuery(sql));
  const copying = connection.execute(plainQuery("INSERT INTO t SELECT a FROM spare"));
  assert.equal(await killLast(own), "rebuilding");
  await copying;
  assert.equal(await countOn(own), 1);
});

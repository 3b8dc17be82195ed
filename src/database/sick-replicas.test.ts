// What a replica in trouble costs the others, in virtual time, and what its own clients can rely on afterwards.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { PageCluster } from "../../test/support/page-cluster.js";
import { onCluster, type SqlReplica } from "./cluster-for-tests.js";

const INSERT = "INSERT INTO t VALUES (1)";
const COUNT = "SELECT count(*) FROM t";

async function msOfWrite(cluster: PageCluster, { client }: SqlReplica): Promise<number> {
  const since = cluster.time.now();
  await client.execute(INSERT);
  return cluster.time.now() - since;
}

function beginEndlessMigration({ exclusively }: SqlReplica): Promise<void> {
  return new Promise((begun) => void exclusively(() => new Promise(() => begun())));
}

const ENDS = [
  { end: "is closed", maxMs: 50, act: ({ sessions }: SqlReplica) => sessions.writers.releaseLock() },
  { end: "is killed", maxMs: 400, act: ({ id }: SqlReplica, cluster: PageCluster) => cluster.kill(id) },
  {
    end: "falls silent",
    maxMs: 2000,
    act: ({ id }: SqlReplica, cluster: PageCluster) => cluster.isolate(id),
  },
];

for (const { end, maxMs, act } of ENDS) {
  for (const role of ["follower", "leader"]) {
    test(`lock of the gone: a migrating ${role} that ${end} holds up the others for under ${maxMs} virtual ms`, () =>
      onCluster(
        async (follower, leader, cluster) => {
          const migrator = role === "leader" ? leader : follower;
          const writer = role === "leader" ? follower : leader;
          await leader.client.execute("CREATE TABLE t (a)");
          await beginEndlessMigration(migrator);
          act(migrator, cluster);
          assert.ok((await msOfWrite(cluster, writer)) < maxMs);
          assert.ok((await msOfWrite(cluster, writer)) < 50);
        },
        { busyTimeoutMs: 600_000 },
      ));
  }
}

test("lock dead waiter: a replica that is killed while it waits for the lock does not get it", () =>
  onCluster(async (follower, leader, cluster) => {
    await leader.client.execute("CREATE TABLE t (a)");
    await leader.exclusively(async () => {
      void follower.client.execute(INSERT);
      await cluster.sleep(100);
      cluster.kill(follower.id);
      await cluster.sleep(100);
    });
    assert.ok((await msOfWrite(cluster, leader)) < 50);
  }));

test("lock lagging holder: a replica that cannot execute its own commit gives up the lock, and does not ask again", () =>
  onCluster(async (follower, leader, cluster) => {
    await leader.client.execute("CREATE TABLE t (a)");
    await follower.client.execute(INSERT);
    const { network } = cluster.life(follower.id).replica.options;
    const { send } = network;
    network.send = (to, message) => message.kind !== "learn" && send(to, message);
    cluster.isolate(follower.id, { dropKind: "accept" });
    const failing = Promise.allSettled([follower.client.execute("CREATE TABLE u (a)")]);
    await cluster.sleep(50);
    const queued = Promise.allSettled([follower.client.execute(INSERT)]);
    assert.ok((await msOfWrite(cluster, leader)) < 2000);
    for (let i = 0; i < 10; i += 1) assert.ok((await msOfWrite(cluster, leader)) < 50);
    await Promise.all([failing, queued]);
  }));

function reportDiskWait(cluster: PageCluster, { id }: SqlReplica, ms: number): void {
  Object.defineProperty(cluster.life(id).replica, "diskWaitMs", { value: ms, configurable: true });
}

function reportSlowDisks(cluster: PageCluster, { id }: SqlReplica, slowIds: readonly number[]): void {
  const { replica } = cluster.life(id);
  const status = replica.status.bind(replica);
  const ailingVoters = slowIds.map((slowId) => ({ id: slowId, ailment: "slowDisk" as const }));
  replica.status = () => ({ ...status(), ailingVoters });
}

for (const { course, slowDisks = "own", otherWrites = 30, restMs = 0, minMs = 0, maxMs } of [
  { course: "its disk stays slow", minMs: 9000, maxMs: 10_500 },
  { course: "it has first rested for two seconds", restMs: 2000, minMs: 7000, maxMs: 8500 },
  { course: "its disk is quick again", slowDisks: "none", maxMs: 100 },
  { course: "all disks are slow", slowDisks: "all", maxMs: 100 },
  { course: "nobody else writes", otherWrites: 0, maxMs: 1500 },
]) {
  test(`lock slow disk: a holder that has given way writes after ${minMs} to ${maxMs} virtual ms if ${course}`, () =>
    onCluster(
      async (follower, leader, cluster) => {
        await leader.client.execute("CREATE TABLE t (a)");
        const transaction = await follower.client.begin();
        reportDiskWait(cluster, follower, 1500);
        assert.ok((await msOfWrite(cluster, leader)) < 500);
        reportDiskWait(cluster, follower, 0);
        reportSlowDisks(cluster, follower, { none: [], own: [follower.id], all: cluster.ids }[slowDisks]!);
        await transaction.close();
        const writing = cluster.sleep(restMs).then(() => msOfWrite(cluster, follower));
        for (let i = 0; i < otherWrites; i += 1) {
          await cluster.sleep(400);
          await leader.client.execute(INSERT);
        }
        const ms = await writing;
        assert.ok(ms >= minMs && ms <= maxMs, `${ms} ms`);
        await cluster.sleep(600);
        assert.ok((await msOfWrite(cluster, follower)) < 100, "the backoff has begun again");
      },
      { busyTimeoutMs: 600_000 },
    ));
}

for (const { disks, minMs, maxMs } of [
  { disks: "only its own disk is", minMs: 1000, maxMs: 1500 },
  { disks: "all disks are", minMs: 4000, maxMs: 5500 },
]) {
  test(`lock slow holder: a long transaction delays the others for ${minMs} to ${maxMs} virtual ms if ${disks} slow`, () =>
    onCluster(async (follower, leader, cluster) => {
      await leader.client.execute("CREATE TABLE t (a)");
      reportSlowDisks(cluster, follower, disks === "all disks are" ? cluster.ids : [follower.id]);
      const transaction = await follower.client.begin();
      await cluster.sleep(600);
      const ms = await msOfWrite(cluster, leader);
      assert.ok(ms >= minMs && ms <= maxMs, `${ms} ms`);
      await transaction.close();
    }));
}

test("a long migration keeps the lock although its disk is slow", () =>
  onCluster(async (follower, leader, cluster) => {
    await leader.client.execute("CREATE TABLE t (a)");
    reportSlowDisks(cluster, follower, [follower.id]);
    const migration = follower.exclusively(async (client) => {
      await client.execute(INSERT);
      const { lock } = follower.sessions.context.gate;
      const { grants } = lock;
      await cluster.sleep(7000);
      assert.equal(lock.grants, grants);
      await client.execute(INSERT);
    });
    await cluster.sleep(100);
    const [ms] = await Promise.all([msOfWrite(cluster, leader), migration]);
    assert.ok(ms > 6500, `${ms} ms`);
  }));

test("lock hung disks: replicas that must each return the lock at once do not flood the leader", () =>
  onCluster(async (follower, leader, cluster, replicaOf) => {
    await leader.client.execute("CREATE TABLE t (a)");
    const followers = cluster.ids.filter((id) => id !== leader.id).map(replicaOf);
    const { replica } = cluster.life(follower.id);
    const askLeader = replica.askLeader.bind(replica);
    let questions = 0;
    replica.askLeader = (...question) => {
      questions += 1;
      return askLeader(...question);
    };
    const transaction = await leader.client.begin();
    for (const each of followers) reportDiskWait(cluster, each, 1500);
    const writes = followers.map(({ client }) => client.execute(INSERT));
    await cluster.sleep(50);
    await transaction.close();
    await cluster.sleep(500);
    assert.ok(questions < 60, `${questions} questions`);
    for (const each of followers) reportDiskWait(cluster, each, 0);
    await Promise.all(writes);
  }));

for (const circumstance of ["at once", "with maxAgeMs", "after a restart"]) {
  test(`fence ${circumstance}: an unknown commit that a read has missed never appears`, () =>
    onCluster(
      async (_follower, { id, client }, cluster, replicaOf) => {
        await client.execute("CREATE TABLE t (a)");
        cluster.isolate(id);
        await assert.rejects(client.execute(INSERT), {
          code: "OUTCOME_UNKNOWN",
          message: /the final answer/,
        });
        if (circumstance === "after a restart") {
          cluster.kill(id);
          cluster.start(id);
        }
        cluster.heal();
        await cluster.sleep(2000);
        assert.deepEqual(await replicaOf(id).client.rows(COUNT), [[0n]]);
        cluster.kill(cluster.leader);
        await replicaOf(id).sessions.context.catchUp();
        assert.deepEqual(await replicaOf(id).client.rows(COUNT), [[0n]]);
      },
      { maxAgeMs: circumstance === "with maxAgeMs" ? 60_000 : 0 },
    ));
}

test("a transaction that has waited behind an unknown commit fences it too", () =>
  onCluster(async ({ id, client, sessions }, _leader, cluster) => {
    await client.execute("CREATE TABLE t (a)");
    cluster.isolate(id, { dropKind: "forward" });
    const unknown = assert.rejects(client.execute("CREATE TABLE u (a)"), { code: "OUTCOME_UNKNOWN" });
    await cluster.sleep(100);
    const turn = sessions.writers.turn({ isGone: false });
    await unknown;
    cluster.heal();
    await turn;
    assert.equal(cluster.log.at(-1)!.entry.kind, "abort");
  }));

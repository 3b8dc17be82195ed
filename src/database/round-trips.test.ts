// How many round trips each kind of call takes. The time is virtual, and the links are so slow that only they count.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { PageCluster } from "../../test/support/page-cluster.js";
import { TestClient } from "../sql/hrana/client-for-tests.js";
import { HranaService } from "../sql/hrana/service.js";
import { onCluster, type SqlReplica } from "./cluster-for-tests.js";
import { portPolicy } from "./replica/sessions/origins.js";

const ONE_WAY_MS = 40;
const COUNT = "SELECT count(*) FROM t";
const INSERT = "INSERT INTO t VALUES (NULL)";

/** Resolves with the function that counts the round trips of some work. */
async function spread(cluster: PageCluster, { client }: SqlReplica) {
  await client.execute("CREATE TABLE t (id INTEGER PRIMARY KEY)");
  for (const id of cluster.ids) cluster.isolate(id, { delay: ONE_WAY_MS, jitter: 0 });
  await cluster.sleep(2000);
  return async (work: () => Promise<unknown>): Promise<number> => {
    const startedAt = cluster.time.now();
    await work();
    return Math.floor((cluster.time.now() - startedAt) / ONE_WAY_MS + 0.001) / 2;
  };
}

async function transact({ client }: SqlReplica): Promise<void> {
  const stream = await client.begin();
  await stream.execute(INSERT);
  await stream.execute("COMMIT", { type: "close" });
}

test("a read takes one round trip on any replica, also after a restart", () =>
  onCluster(async (follower, leader, cluster) => {
    const tripsOf = await spread(cluster, leader);
    for (const { client } of [follower, leader]) assert.equal(await tripsOf(() => client.rows(COUNT)), 1);
    cluster.kill(follower.id);
    const { replica } = cluster.start(follower.id);
    await replica.ready();
    assert.equal(await tripsOf(() => replica.catchUp()), 1);
  }));

test("a statement takes one round trip on any replica, and one more to fetch the lock", () =>
  onCluster(async (follower, leader, cluster) => {
    const tripsOf = await spread(cluster, leader);
    const trips: number[] = [];
    for (const { client } of [leader, follower, follower, follower])
      trips.push(await tripsOf(() => client.execute(INSERT)));
    // The follower gives the lock back once, because the leader has just written.
    assert.deepEqual(trips, [1, 2, 2, 1]);
  }));

test("a follower takes three if another follower has the lock", () =>
  onCluster(async (follower, leader, cluster, replicaOf) => {
    const tripsOf = await spread(cluster, leader);
    const other = replicaOf(cluster.ids.find((id) => id !== follower.id && id !== leader.id)!);
    for (let i = 0; i < 3; i += 1) await other.client.execute(INSERT);
    assert.equal(await tripsOf(() => follower.client.execute(INSERT)), 3);
  }));

test("ten transactions take no more round trips than one, and little more from two replicas", () =>
  onCluster(async (follower, leader, cluster) => {
    const tripsOf = await spread(cluster, leader);
    const atOnce = (...replicas: SqlReplica[]) => tripsOf(() => Promise.all(replicas.map(transact)));
    assert.equal(await atOnce(leader), 2);
    assert.equal(await atOnce(...Array(10).fill(leader)), 2);
    assert.equal(await atOnce(leader, ...Array(9).fill(follower)), 2.5);
    await cluster.sleep(2000);
    assert.equal(await atOnce(...Array(10).fill(follower)), 2);
  }));

test("with maxAgeMs, only the program's own reads take no round trip, even after a silence", () =>
  onCluster(
    async ({ client, sessions, exclusively }, leader, cluster) => {
      const tripsOf = await spread(cluster, leader);
      const service = new HranaService(
        sessions.backend(portPolicy("program", { isReadOnly: false, isRelayed: false })),
        { maxAnswerBytes: 1000, maxStreams: 1 },
      );
      const port = new TestClient((path, body) => service.answer("POST", path, body));
      assert.equal(await tripsOf(() => client.rows(COUNT)), 0);
      assert.equal(await tripsOf(() => sessions.context.catchUp()), 1);
      assert.equal(await tripsOf(() => port.rows(COUNT)), 1);
      assert.equal(await tripsOf(() => client.batch([COUNT])), 1);
      assert.equal(await exclusively(() => tripsOf(() => client.rows(COUNT))), 1);
    },
    { maxAgeMs: 1000 },
  ));

test("pages too old: a replica that has been cut off for maxAgeMs no longer reads by itself", () =>
  onCluster(
    async ({ id, client }, leader, cluster) => {
      await spread(cluster, leader);
      cluster.isolate(id);
      await client.rows(COUNT);
      await cluster.sleep(1000);
      await assert.rejects(client.rows(COUNT), { code: "SQLITE_BUSY" });
    },
    { maxAgeMs: 1000 },
  ));

// Transactions on top of a commit that is late or lost, and live queries on a replica that is cut off.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { PageCluster } from "../../test/support/page-cluster.js";
import { onCluster, type SqlReplica } from "./cluster-for-tests.js";
import { watch } from "./program/live-query.js";

const SCHEMA = "CREATE TABLE t (id INTEGER PRIMARY KEY)";

/** Inserts the row 1, and resolves when its entry is about to leave. That then takes `ms`. */
function insertLate(cluster: PageCluster, { id, client }: SqlReplica, ms: number): Promise<void> {
  const { replica } = cluster.life(id);
  const propose = replica.propose.bind(replica);
  return new Promise((resolve, reject) => {
    replica.propose = (entry) => {
      replica.propose = propose;
      resolve();
      return cluster.sleep(ms).then(() => propose(entry));
    };
    client.execute("INSERT INTO t VALUES (1)").catch(reject);
  });
}

test("chain overtaking: entries that overtake their base are proposed again, and the chain recovers", () =>
  onCluster(async (follower, { client }, cluster) => {
    await client.execute(SCHEMA);
    await insertLate(cluster, follower, 50);
    const writer = async () => {
      for (let i = 0; i < 20; i += 1) {
        const stream = await client.begin();
        await stream.execute("INSERT INTO t VALUES (NULL)");
        await stream.execute("COMMIT", { type: "close" });
      }
    };
    await Promise.all(Array.from({ length: 5 }, writer));
    assert.deepEqual(await client.rows("SELECT count(*) FROM t"), [[101n]]);
    assert.ok(cluster.log.some(({ isApplied }) => !isApplied));
    assert.ok(cluster.log.slice(-80).every(({ isApplied }) => isApplied));
  }));

for (const ending of ["ROLLBACK", "COMMIT", "INSERT INTO t VALUES (1)"])
  test(`a transaction that has seen a lost row gets SQLITE_BUSY for ${ending}, and the next one works`, () =>
    onCluster(async (follower, { client }, cluster) => {
      await client.execute(SCHEMA);
      await insertLate(cluster, follower, 60_000);
      const stream = await client.begin();
      assert.deepEqual((await stream.execute("SELECT * FROM t")).rows, [[1n]]);
      assert.deepEqual(await client.rows("SELECT * FROM t"), []);
      cluster.kill(follower.id);
      await assert.rejects(stream.execute(ending), { code: "SQLITE_BUSY" });
      await client.execute("INSERT INTO t VALUES (1)");
    }));

for (const end of ["a kill", "its idle timeout"])
  test(`a transaction that has seen a lost row gets SQLITE_BUSY for ROLLBACK after ${end}`, () =>
    onCluster(async (follower, { client, sessions }, cluster) => {
      const { openWork, timeouts } = sessions.context;
      await client.execute(SCHEMA);
      await insertLate(cluster, follower, 60_000);
      const stream = await client.begin();
      assert.deepEqual((await stream.execute("SELECT * FROM t")).rows, [[1n]]);
      cluster.kill(follower.id);
      if (end === "a kill") await openWork.kill(openWork.list()[0]!.id);
      else await cluster.sleep(timeouts.idleTransactionMs + 100);
      await assert.rejects(stream.execute("ROLLBACK"), { code: "SQLITE_BUSY" });
      await stream.execute("INSERT INTO t VALUES (1)");
    }));

test("ROLLBACK after a kill succeeds if the rows that it has seen are committed, however many commits follow", () =>
  onCluster(async (follower, { client, sessions }, cluster) => {
    const { openWork } = sessions.context;
    await client.execute(SCHEMA);
    await insertLate(cluster, follower, 100);
    const stream = await client.begin();
    assert.deepEqual((await stream.execute("SELECT * FROM t")).rows, [[1n]]);
    assert.deepEqual(await client.rows("SELECT * FROM t"), []);
    await openWork.kill(openWork.list()[0]!.id);
    for (let row = 2; row < 1100; row += 1) await client.execute(`INSERT INTO t VALUES (${row})`);
    await stream.execute("ROLLBACK");
  }));

for (const begin of ["BEGIN", "BEGIN TRANSACTION READONLY"])
  test(`a live query with ${begin} waits until its replica has a majority again`, () =>
    onCluster(async ({ id, client, program }, _leader, cluster) => {
      const query = async () => (await (await client.begin(begin)).execute("SELECT 7")).rows;
      cluster.isolate(id);
      const first = watch(program.replica, query, null, undefined).next();
      await Promise.race([first, cluster.sleep(20_000)]);
      cluster.heal();
      assert.deepEqual((await first).value, [[7n]]);
    }));

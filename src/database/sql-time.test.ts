// SQL's 'now' on replicas whose clocks differ.
import assert from "node:assert/strict";
import { test } from "node:test";
import { numbers, onCluster, type SqlReplica } from "./cluster-for-tests.js";

const DAY_MS = 86_400_000;
const NOW = "round(1000 * unixepoch('subsec'))";

/** As an event loop, a reading worker and the writing one have it. */
async function timesOn({ client }: SqlReplica): Promise<number[]> {
  const times: number[] = [];
  for (const sql of [
    `SELECT ${NOW}`,
    `SELECT ${NOW}, max(i) FROM ${numbers(2000)}`,
    `INSERT INTO t VALUES (${NOW}) RETURNING a`,
  ])
    times.push(Number((await client.rows(sql))[0]![0]));
  return times;
}

test("one wrong clock reaches no thread, even right after its jump", () =>
  onCluster(async (one, other, cluster) => {
    await one.client.execute("CREATE TABLE t (a)");
    for (const aheadMs of [DAY_MS, -DAY_MS]) {
      cluster.life(one.id).process.wallAhead = aheadMs;
      for (const time of await timesOn(one))
        assert.ok(Math.abs(time - cluster.life(other.id).process.wallNow()) < 2000);
    }
  }));

test("the time does not decrease from write to write, although the clocks differ a little", () =>
  onCluster(async (one, other, cluster) => {
    await one.client.execute("CREATE TABLE t (a)");
    cluster.life(one.id).process.wallAhead = 1500;
    const inTurns = [...(await timesOn(one)), ...(await timesOn(other))];
    assert.deepEqual(inTurns, inTurns.toSorted());
    await Promise.all(
      [one, one, other, other].map(async ({ client }) => {
        for (let i = 0; i < 30; i += 1) await client.execute(`INSERT INTO t VALUES (${NOW})`);
      }),
    );
    const stored = (await one.client.rows("SELECT a FROM t ORDER BY rowid")).flat();
    assert.deepEqual(stored, stored.toSorted());
  }));

test("the time comes back when all clocks were far ahead, and are corrected", () =>
  onCluster(async (one, _other, cluster) => {
    await one.client.execute("CREATE TABLE t (a)");
    for (const aheadMs of [DAY_MS, 0]) {
      for (const id of cluster.ids) cluster.life(id).process.wallAhead = aheadMs;
      await cluster.sleep(11_000);
      for (const time of await timesOn(one))
        assert.ok(Math.abs(time - cluster.life(one.id).process.wallNow()) < 2000);
    }
  }));

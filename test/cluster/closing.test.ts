// Orderly shutdown: a leader hands over to a replica that stays, and does not wait if none can take over.
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import { MemoryCluster } from "../support/memory-cluster.js";

async function startCluster(replicas: number) {
  const machine = () =>
    jsonMachine({
      initial: { n: 0 },
      apply: (state, _command: null) => ++state.n,
      query: (state) => state.n,
    });
  const cluster = new MemoryCluster({ replicas, machine });
  await cluster.startAll();
  return cluster;
}

for (const replicas of [2, 3, 5]) {
  test(`${replicas} replicas that are closed together do not wait for a successor`, async () => {
    const cluster = await startCluster(replicas);
    await cluster.leader();
    const begun = cluster.clock.now();
    await cluster.closeAll();
    assert.ok(cluster.clock.now() - begun < 500, `it took ${cluster.clock.now() - begun} ms`);
  });
}

test("a leader that is closed while others stay has a successor when it is gone", async () => {
  const cluster = await startCluster(5);
  const leader = await cluster.leader();
  const stays = cluster.ids.filter((id) => id !== leader).slice(0, 3);
  const stops = cluster.ids.filter((id) => !stays.includes(id));
  await Promise.all(stops.map((id) => cluster.clock.settle(cluster.replica(id).close())));
  const now = stays.map((id) => cluster.replica(id).status().leader);
  assert.ok(
    now.some((id) => stays.includes(id)),
    `leaders known: ${now}`,
  );
  assert.equal(await cluster.clock.settle(cluster.replica(stays[0]!).propose(null)), 1);
  await cluster.closeAll();
});

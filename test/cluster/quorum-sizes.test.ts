// Clusters whose quorums are not majorities: what they survive, and what sizes they have when the voters change.
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import { MemoryCluster } from "../support/memory-cluster.js";

function cluster(accept: number, prepare: number, replicas: number, later = 0) {
  const machine = () =>
    jsonMachine({
      initial: { total: 0 },
      apply(state, add: number) {
        state.total += add;
        return state.total;
      },
      query: (state, _query: null) => state.total,
    });
  return new MemoryCluster({ replicas, later, machine, quorum: { accept, prepare } });
}

test("with small quorums for commands, a leader and one follower are enough, but four of five elect", async () => {
  const c = cluster(2, 4, 5);
  await c.startAll();
  const leader = await c.leader();
  const { quorums } = c.replica(leader).status();
  assert.deepEqual(quorums, { accept: { size: 2, survives: 3 }, prepare: { size: 4, survives: 1 } });
  const others = c.ids.filter((id) => id !== leader);
  for (const id of others.slice(1)) c.crash(id);
  assert.equal(await c.clock.settle(c.replica(leader).propose(1)), 1);
  assert.equal(await c.clock.settle(c.replica(leader).read(null)), 1);
  c.crash(leader);
  for (const id of others.slice(1, 3)) await c.start(id);
  // Three of five have the command, or not: only a fourth can tell.
  const later = c.clock.now() + 5000;
  await c.clock.until(() => c.clock.now() >= later);
  assert.equal(c.replica(others[0]!).status().leader, 0);
  await c.start(others[3]!);
  assert.equal(await c.clock.settle(c.replica(others[3]!).propose(1)), 2);
  await c.closeAll();
});

test("the sizes stay when other voters take over", async () => {
  const c = cluster(1, 3, 3, 2);
  await c.startAll();
  for (const id of [4, 5]) await c.start(id);
  await c.level();
  await c.clock.settle(c.replica(await c.leader()).reconciler!.changeMembers([2, 3, 4, 5]));
  const { accept, prepare } = c.replica(await c.leader()).status().quorums;
  assert.deepEqual([accept.size, prepare.size], [1, 4]);
  await c.closeAll();
});

test("any replica can change the sizes while the cluster works", async () => {
  const c = cluster(2, 2, 3);
  await c.startAll();
  const follower = await c.follower();
  const sizes = () => {
    const { accept, prepare } = c.replica(follower).status().quorums;
    return [accept.size, prepare.size];
  };
  await c.clock.settle(c.replica(follower).changeQuorums({ accept: 1 }));
  await c.level();
  assert.deepEqual(sizes(), [1, 3]);
  assert.equal(await c.clock.settle(c.replica(follower).propose(1)), 1);
  await assert.rejects(c.clock.settle(c.replica(follower).changeQuorums({ accept: 1, prepare: 2 })), {
    code: "BAD_QUORUMS",
    message: /must add up to at least 4$/,
  });
  await c.clock.settle(c.replica(follower).changeQuorums({}));
  await c.level();
  assert.deepEqual(sizes(), [2, 2]);
  c.crash(c.ids.find((id) => id !== follower)!);
  await assert.rejects(c.clock.settle(c.replica(follower).changeQuorums({ accept: 3 })), {
    message: /need more members than are running: start member \d first$/,
  });
  await c.closeAll();
});

test("a small quorum for elections tolerates no more failures than that for commands", async () => {
  const c = cluster(3, 1, 3);
  await c.startAll();
  const leader = await c.leader();
  assert.deepEqual(c.replica(leader).status().quorums.prepare, { size: 1, survives: 0 });
  const { promised } = c.replica((leader % 3) + 1).status();
  c.crash(leader);
  await c.clock.pass(5000);
  assert.equal(c.replica((leader % 3) + 1).status().promised, promised, "nobody runs for leader in vain");
  await c.closeAll();
});

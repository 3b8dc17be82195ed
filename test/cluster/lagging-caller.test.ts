// A change of the members that is asked of a replica which has not heard of the last change yet.
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import { Unavailable } from "../../src/library/replica/calls/errors.js";
import { MemoryCluster } from "../support/memory-cluster.js";

/** Replica 4 was added and started, but `lagging` learns no values until `catchUp`. */
async function behindAnAdd(learner: boolean) {
  const machine = () =>
    jsonMachine({ initial: {}, apply: (_, _add: null) => 0, query: (_, _query: null) => 0 });
  const c = new MemoryCluster({ replicas: 3, later: 1, machine });
  await c.startAll();
  await c.clock.pass(1000);
  const leader = await c.leader();
  const behind = await c.follower();
  const others = [1, 2, 3, 4].filter((id) => id !== behind);
  const drop = (towards: string, back: string): void => {
    for (const id of others) {
      c.network.wire(id, behind).dropKind = towards;
      c.network.wire(behind, id).dropKind = back;
    }
  };
  drop("accept", "learn");
  await c.clock.settle(c.replica(leader).addMember({ address: "memory:4", learner }));
  await c.start(4);
  await c.clock.pass(2000);
  const lagging = c.replica(behind);
  assert.equal(lagging.members().length, 3);
  const catchUp = async <T>(change: Promise<T>): Promise<T> => {
    c.clock.at(c.clock.now() + 500, () => drop("", ""));
    return c.clock.settle(change);
  };
  return { c, leader: c.replica(leader), lagging, catchUp };
}

test("promoteMember waits for the vote, and does not take the member for removed", async () => {
  const { c, lagging, catchUp } = await behindAnAdd(true);
  await catchUp(lagging.promoteMember(4));
  assert.equal(lagging.members().find(({ id }) => id === 4)?.isVoter, true);
  await c.closeAll();
});

test("removeMember resolves only when the others do not need the member any more", async () => {
  const { c, leader, lagging, catchUp } = await behindAnAdd(false);
  await catchUp(lagging.removeMember(4));
  for (const replica of [leader, lagging]) {
    assert.deepEqual([replica.roster!.nextId, replica.members().map(({ id }) => id)], [5, [1, 2, 3]]);
  }
  await c.closeAll();
});

test("a member can be moved and replaced", async () => {
  const { c, leader, lagging, catchUp } = await behindAnAdd(true);
  await c.clock.settle(lagging.updateMember(4, { address: "moved:4" }));
  assert.equal(leader.members().at(-1)!.address, "moved:4");
  assert.equal((await catchUp(lagging.addMember({ address: "memory:5", replaces: 4 }))).replaces, 4);
  await c.closeAll();
});

test("changeQuorums counts the voters that the leader knows", async () => {
  const { c, leader, lagging, catchUp } = await behindAnAdd(false);
  assert.deepEqual([leader.voters.length, lagging.voters.length], [4, 3]);
  await catchUp(lagging.changeQuorums({ accept: 2 }));
  const { accept, prepare } = leader.status().quorums;
  assert.deepEqual([accept.size, prepare.size], [2, 3]);
  await c.closeAll();
});

test("transferLeadership says that this replica does not lead, not that there is no such member", async () => {
  const { c, lagging } = await behindAnAdd(false);
  await assert.rejects(lagging.transferLeadership(4), Unavailable);
  await c.closeAll();
});

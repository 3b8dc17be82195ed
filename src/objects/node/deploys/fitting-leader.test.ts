// A leader whose program is ahead, among real replicas whose objects only say how they fit.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryCluster } from "../../../../test/support/memory-cluster.js";
import { jsonMachine, stateBytes } from "../../../library/for-products/machines.js";
import { ObjectTopic } from "../../machine/topics.js";
import type { Group } from "../group.js";
import { keepLeaderFitting } from "./fitting-leader.js";

test("O10 bound successor: if it stops while it waits for a lease, the leader soon goes on alone", async () => {
  const machine = () => jsonMachine({ initial: {}, apply: () => null, query: () => null });
  const c = new MemoryCluster({ replicas: 3, machine });
  await c.startAll();
  const first = await c.leader();
  const [leader, bound] = c.ids.filter((id) => id !== first) as [number, number];
  await c.clock.pass(1000);
  await c.clock.settle(c.replica(first).changeLeaderLease({ ms: 2000, drift: 0.1 }));
  await c.clock.pass(500);
  c.crash(bound);
  await c.clock.settle(c.replica(first).transferLeadership(leader));
  await c.start(bound);
  await c.clock.pass(300);
  // Only the bound member has the program that fits.
  c.replica(first).answerQuestions(async () => stateBytes({ offer: null }), ObjectTopic.shapes);
  c.replica(bound).answerQuestions(async () => stateBytes({ offer: new Map() }), ObjectTopic.shapes);
  const objects = {
    knowsSafeDeploys: true,
    mayLead: false,
    fit: "ahead",
    catalog: { entries: new Map() },
    ownEntries: new Map(),
  };
  const amend = async (): Promise<boolean> => {
    objects.mayLead = true;
    return true;
  };
  const group = { replica: c.replica(leader), objects, amend, conflictWithShards: () => null };
  const kept = keepLeaderFitting(group as unknown as Group);
  await c.clock.pass(1200);
  assert.deepEqual([objects.mayLead, await c.leader()], [false, leader]);
  c.crash(bound);
  await c.clock.pass(1500);
  assert.equal(objects.mayLead, true);
  await c.closeAll();
  await kept;
});

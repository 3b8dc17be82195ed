// What a node checks by itself while a leader of release 0.4.0 would take any request.
import assert from "node:assert/strict";
import { test } from "node:test";
import { SINCE } from "../../../base/protocol-versions.js";
import { Unavailable } from "../../../library/replica/calls/errors.js";
import type { NewMember } from "../../../library/replica/members/requests.js";
import { cart, clusterOf } from "../../objects-for-tests.js";
import { idleReport } from "../mesh/reports.js";
import { addNode } from "./node-changes.js";

/** Resolves with what the leader is asked. Of five nodes, the first three have the only shard. */
async function requestFor(member: NewMember, version: number, running: number[]): Promise<unknown> {
  const voters = [1, 2, 3];
  const roster = voters.map((id) => ({ id, node: id, isVoter: true, goal: "voter", hasStarted: true }));
  const copiesOn = (id: number) =>
    voters.includes(id)
      ? [{ ...idleReport(0, id, id, "running"), isServing: true, members: roster, nextId: 4 }]
      : [];
  const plan = { wanted: [voters], founders: [voters], leaders: [1], catalog: { generation: 1 } };
  let hasCaughtUp = false;
  const embedded = {
    read: async () => {
      hasCaughtUp = true;
    },
  };
  const replica = {
    roster: { version },
    hasMachine: true,
    clock: { now: () => 0 },
    options: { requestTimeoutMs: 1000 },
    waiters: { until: async () => {} },
    checkOpen() {},
    machine: { query: () => (hasCaughtUp ? plan : null) },
    members: () => [1, 2, 3, 4, 5].map((id) => ({ id, goal: "voter", hasStarted: true })),
    addMember: async (asked: NewMember) => asked,
  };
  const view = { nodes: new Map(running.map((id) => [id, { copies: copiesOn(id) }])) };
  return addNode({ placementGroup: { replica, embedded }, view } as never, member);
}

const OLD = SINCE.nodeRules - 1;
const address = "127.0.0.1:1";

test("during an upgrade, a node that its shards need is not replaced", async () => {
  const member = { address, replaces: 3 };
  await assert.rejects(requestFor(member, OLD, [1, 2, 3]), /node 3 is running/);
  await assert.rejects(requestFor(member, OLD, [1, 4]), /shard 0 has no majority/);
  assert.deepEqual(await requestFor(member, OLD, [1, 2]), member);
});

test("during an upgrade, a sixth node is added as a learner", async () => {
  assert.deepEqual(await requestFor({ address }, OLD, [1]), { address, learner: true });
  assert.deepEqual(await requestFor({ address }, SINCE.nodeRules, [1]), { address });
});

test("a node that finds no cluster to join rejects after its timeout", async (t) => {
  const { start, members } = await clusterOf(t, [1, 2]);
  const joining = { id: undefined, members: undefined, address: members[1]!, join: [members[2]!] };
  const node = start({ cart }, { ...joining, shards: 2, requestTimeoutMs: 200 });
  await assert.rejects(node.addMember({ address }), Unavailable);
});

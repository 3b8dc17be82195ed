// A member that was removed stops, whether it is there when that happens or comes back later.
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import { MemberRemoved } from "../../src/library/replica/members/member-error.js";
import { MemoryCluster } from "../support/memory-cluster.js";

function cluster() {
  const machine = () =>
    jsonMachine({
      initial: { total: 0 },
      apply: (state, add: number) => (state.total += add),
      query: (state, _query: null) => state.total,
    });
  return new MemoryCluster({ replicas: 4, machine, segmentBytes: 4096, tailBytes: 4096 });
}

type Cluster = ReturnType<typeof cluster>;

async function assertStops(c: Cluster, id: number): Promise<void> {
  const error = await c.clock.settle(c.replica(id).crashed);
  assert.ok(error instanceof MemberRemoved, String(error));
  assert.equal(error.code, "MEMBER_REMOVED");
  assert.match(
    error.message,
    new RegExp(`^member ${id} was removed from the cluster: to bring it back, add it`),
  );
}

test("a member that is running learns of its removal from the log", async () => {
  const c = cluster();
  await c.startAll();
  const leader = await c.leader();
  // It asks for its own removal, even if it leads, and still gets an answer.
  await c.clock.settle(c.replica(leader).removeMember(leader));
  await assertStops(c, leader);
  await c.closeAll();
});

test("one that was away is told by the others when it comes back, and they do not listen to it", async () => {
  const c = cluster();
  await c.startAll();
  const away = await c.follower();
  const other = c.ids.find((id) => id !== away)!;
  c.crash(away);
  await c.clock.settle(c.replica(other).removeMember(away));
  await c.clock.pass(5000);
  const { round } = c.replica(other).status();
  for (const isWiped of [false, false, true]) {
    if (isWiped) c.disks.delete(away);
    await c.start(away);
    await assertStops(c, away);
    c.crash(away);
  }
  assert.equal(c.replica(other).status().round, round, "the leader stays");
  assert.equal(await c.clock.settle(c.replica(other).propose(1)), 1);
  await c.closeAll();
});

// The roster of whole replicas: one register in the log, which only the leader replaces.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PROTOCOL_VERSION } from "../../src/base/protocol-versions.js";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import { Unavailable } from "../../src/library/replica/calls/errors.js";
import type { Roster } from "../../src/paxos/cluster/roster.js";
import { MemoryCluster } from "../support/memory-cluster.js";

function cluster(more: { replicas?: number; names?: ReadonlyMap<number, string> } = {}) {
  const machine = () =>
    jsonMachine({
      initial: { total: 0 },
      apply: (state, add: number) => (state.total += add),
      query: (state, _query: null) => state.total,
    });
  return new MemoryCluster({ replicas: 3, later: 1, machine, segmentBytes: 4096, tailBytes: 4096, ...more });
}

type Cluster = ReturnType<typeof cluster>;

/** A new cluster first saves the version that all members know. */
async function started(): Promise<Cluster> {
  const c = cluster();
  await c.startAll();
  await c.clock.until(() => c.ids.every((id) => c.replica(id).roster?.version === PROTOCOL_VERSION));
  await c.level();
  return c;
}

async function save(c: Cluster, next: (roster: Roster) => Roster): Promise<Roster> {
  const leader = c.replica(await c.leader());
  const roster = next(leader.roster!);
  await c.clock.settle(leader.reconciler!.saveRoster(roster));
  return roster;
}

test("all replicas know it, after a restart and a snapshot, too", async () => {
  const c = await started();
  const before = c.replica(1).roster!;
  assert.deepEqual([before.nextId, before.members.map(({ id }) => id)], [4, [1, 2, 3]]);
  const members = [...before.members, { id: 4, address: "memory:4", goal: "learner" } as const];
  const saved = await save(c, (roster) => ({ ...roster, nextId: 9, members }));
  await c.level();
  for (const id of [1, 2, 3]) assert.deepEqual(c.replica(id).roster, saved);
  // The log is compacted, so the one that joins takes it from a snapshot.
  for (let i = 0; i < 300; i += 1) await c.clock.settle(c.replica(1).propose(1));
  await c.start(4);
  await c.level();
  for (const id of [1, 2, 3, 4]) c.crash(id);
  for (const id of [1, 2, 3, 4]) await c.start(id);
  await c.leader();
  await c.level();
  for (const id of [1, 2, 3, 4]) {
    const { nextId, version, members: known } = c.replica(id).roster!;
    assert.deepEqual(
      [nextId, version, known.map((member) => member.id)],
      [9, PROTOCOL_VERSION, [1, 2, 3, 4]],
    );
  }
  await c.closeAll();
});

test("only the leader replaces it, one at a time", async () => {
  const c = await started();
  const leader = c.replica(await c.leader());
  const roster = { ...leader.roster!, nextId: 5 };
  const follower = c.replica(await c.follower());
  await assert.rejects(follower.reconciler!.saveRoster(roster), (error) => {
    assert.ok(error instanceof Unavailable);
    return /only the leader/.test(error.message);
  });
  const first = leader.reconciler!.saveRoster(roster);
  await assert.rejects(leader.reconciler!.saveRoster(roster), /being changed/);
  await c.clock.settle(first);
  assert.equal(leader.roster!.nextId, 5);
  await c.closeAll();
});

test("it ends with what a member says now, also if that goes back to what it said two starts ago", async () => {
  for (const replicas of [1, 3]) {
    const names = new Map([[1, "first"]]);
    const c = cluster({ replicas, names });
    const restart = async (name: string) => {
      for (const id of c.ids) c.crash(id);
      names.set(1, name);
      for (const id of c.ids) await c.start(id);
    };
    await c.startAll();
    await c.clock.pass(3000);
    await restart("second");
    // The logs have the new roster, but do not say yet that it is chosen.
    await c.clock.until(() => c.ids.some((id) => c.replica(id).members()[0]!.name === "second"));
    await restart("first");
    await c.clock.pass(5000);
    assert.equal(c.replica(1).members()[0]!.name, "first", `${replicas} replicas`);
    await c.closeAll();
  }
});

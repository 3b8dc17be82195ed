// Whole replicas, with logs, snapshots and restarts, whose voters change.
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import { OutcomeUnknown, Unavailable } from "../../src/library/replica/calls/errors.js";
import { compactedUpToOf } from "../../src/library/wal/open-log.js";
import { MemoryCluster } from "../support/memory-cluster.js";

function cluster(later: number, snapshotBytes = 1 << 20, replicas = 3) {
  const machine = () =>
    jsonMachine({
      initial: { total: 0 },
      apply(state, add: number) {
        state.total += add;
        return state.total;
      },
      query: (state, _query: null) => state.total,
    });
  // A short log, so that a replica that joins late needs a snapshot.
  return new MemoryCluster({
    replicas,
    later,
    machine,
    segmentBytes: 4096,
    tailBytes: 4096,
    snapshotBytes,
  });
}

type Cluster = ReturnType<typeof cluster>;

async function add(c: Cluster, id: number, times = 1): Promise<number> {
  let total = 0;
  for (let i = 0; i < times; i += 1) total = await c.clock.settle(c.replica(id).propose(1));
  return total;
}

async function change(c: Cluster, ...voters: readonly number[]): Promise<void> {
  const reconciler = c.replica(await c.leader()).reconciler!;
  await c.clock.settle(reconciler.changeMembers(voters));
  await c.clock.until(() => reconciler.isSettled);
}

test("a replica that joins gets the state without a vote; once it is a voter, it stands in for a dead one", async () => {
  for (const snapshotBytes of [1 << 20, 200]) {
    const c = cluster(1, snapshotBytes);
    await c.startAll();
    await add(c, 1, 150);
    await c.start(4);
    await c.level();
    assert.equal(await c.replica(4).read(null, { local: true }), 150);
    await change(c, 1, 2, 3, 4);
    c.crash(1);
    assert.equal(await add(c, 4), 151);
    // After a restart of all it is still a voter: without it, two of four would be too few.
    for (const id of [2, 3, 4]) c.crash(id);
    for (const id of [2, 3, 4]) await c.start(id);
    assert.equal(await add(c, 2), 152);
    await c.closeAll();
  }
});

test("three members are replaced by three others, and the old ones can go", async () => {
  const c = cluster(3, 200);
  await c.startAll();
  await add(c, 1, 100);
  const { clusterId } = c.replica(1).status();
  for (const id of [4, 5, 6]) await c.start(id, clusterId);
  await c.level();
  await change(c, 4, 5, 6);
  for (const id of [1, 2, 3]) c.crash(id);
  assert.equal(await add(c, 5, 100), 200);
  for (const id of [4, 5, 6]) c.crash(id);
  for (const id of [4, 5, 6]) await c.start(id);
  assert.equal(await add(c, 6), 201);
  await c.closeAll();
});

test("a cluster of one grows to three, and its first member can go", async () => {
  const c = cluster(2, 200, 1);
  await c.startAll();
  await add(c, 1, 100);
  for (const id of [2, 3]) await c.start(id);
  await c.level();
  await change(c, 1, 2, 3);
  for (const id of [1, 2, 3]) c.crash(id);
  for (const id of [1, 2, 3]) await c.start(id);
  await c.clock.settle(c.replica(await c.leader()).transferLeadership(3));
  c.crash(1);
  assert.equal(await add(c, 3, 100), 200);
  await change(c, 2, 3);
  await c.closeAll();
});

test("a learner that lost its disk can come back; a voter cannot", async () => {
  const c = cluster(1);
  await c.startAll();
  await add(c, 1, 10);
  const wipe = async () => {
    c.crash(4);
    c.disks.delete(4);
    await c.start(4);
  };
  await c.start(4);
  await wipe();
  await c.level();
  await change(c, 1, 2, 3, 4);
  await wipe();
  await c.clock.pass(3000);
  assert.ok(c.faults(1).some((text) => text.includes("replica 4 has another data directory")));
  assert.equal(await add(c, 1), 11);
  c.crash(2);
  await assert.rejects(add(c, 1), OutcomeUnknown, "with its vote there would be three of four");
  await c.closeAll();
});

test("a change that cannot work is refused with its reason", async () => {
  const c = cluster(1);
  await c.startAll();
  const leader = c.replica(await c.leader());
  const refused = async (voters: readonly number[], why: RegExp) => {
    await assert.rejects(c.clock.settle(leader.reconciler!.changeMembers(voters)), (error: Error) => {
      assert.ok(error instanceof Unavailable);
      assert.match(error.message, why);
      return true;
    });
  };
  await refused([1, 2, 3, 4], /replica 4 cannot become a voter: it is not connected/);
  const first = leader.reconciler!.changeMembers([1, 2]);
  await refused([1, 2, 3], /another change/);
  await c.clock.settle(first);
  const follower = c.replica(await c.follower());
  await assert.rejects(follower.reconciler!.changeMembers([1]), /only the leader/);
  await c.closeAll();
});

test("the first member of a cluster that has grown can take its state from the others", async () => {
  const c = cluster(1, 200, 1);
  await c.startAll();
  await add(c, 1, 1500);
  await c.clock.settle(c.replica(1).addMember({ address: "memory:2" }));
  await c.start(2);
  await c.clock.until(
    () =>
      c
        .replica(1)
        .members()
        .filter(({ isVoter }) => isVoter).length === 2,
  );
  await c.clock.settle(c.replica(1).close());
  const disk = c.disks.get(1)!;
  const snapshots = disk.names().filter((name) => name.startsWith("snapshot-"));
  assert.ok(snapshots.length > 0 && (await compactedUpToOf(disk)) > 0);
  for (const name of snapshots) await disk.remove(name);
  // Its settings still say that it is alone.
  await c.start(1);
  assert.equal(await add(c, 1), 1501);
  await c.closeAll();
});

// First members that lose their disks form their cluster a second time. They stop when they meet later members (G4),
// but members that are left over stop no cluster that is in use.
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import { MemoryCluster } from "../support/memory-cluster.js";

const machine = () =>
  jsonMachine({
    initial: { total: 0 },
    apply: (state, add: number) => (state.total += add),
    query: (state, _query: null) => state.total,
  });

async function grown(founders: number, later: number) {
  const c = new MemoryCluster({ replicas: founders, later, machine });
  await c.startAll();
  const { clusterId } = c.replica(1).status();
  const joiners = Array.from({ length: later }, (_, i) => founders + 1 + i);
  const add = async (id: number): Promise<void> => {
    await c.clock.settle(c.replica(1).addMember({ address: `memory:${id}` }));
    await c.start(id, clusterId);
    await c.clock.until(() => c.replica(id).voters.includes(id));
  };
  for (const id of joiners) await add(id);
  await c.clock.settle(c.replica(1).propose(100));
  await c.clock.pass(2000);
  const loseDisks = (): void => {
    for (const id of c.ids) {
      c.crash(id);
      c.disks.delete(id);
    }
  };
  /** The first members restart with empty disks and serve for a while, with the later members down. */
  const beginAnew = async (): Promise<void> => {
    for (const id of joiners) c.crash(id);
    loseDisks();
    await c.startAll();
    for (const amount of [1, 2]) await c.clock.settle(c.replica(1).propose(amount));
    await c.clock.pass(60_000);
  };
  return { c, clusterId, loseDisks, beginAnew };
}

for (const [founders, later] of [
  [1, 1],
  [1, 2],
  [3, 2],
] as const) {
  test(`${founders} first members without their disks stop when they meet ${later} later ones`, async () => {
    const { c, loseDisks } = await grown(founders, later);
    loseDisks();
    for (const id of c.ids) await c.start(id);
    await c.clock.pass(5000);
    for (const id of c.ids) {
      assert.equal(c.replica(id).status().isServing, false);
      await assert.rejects(c.clock.settle(c.replica(id).propose(1)));
    }
    for (let id = founders + 1; id <= founders + later; id += 1) {
      assert.equal(await c.clock.settle(c.replica(id).read(null, { local: true })), 100);
    }
  });
}

test("a majority stops it at any time; it says what it had acknowledged, and stays stopped", async () => {
  const { c, clusterId, beginAnew } = await grown(1, 2);
  await beginAnew();
  for (const id of [2, 3]) await c.start(id, clusterId);
  const message =
    /its cluster exists already.* It had acknowledged 2 commands, .* call addMember with replaces/;
  assert.match((await c.clock.settle(c.replica(1).crashed)).message, message);
  assert.equal(await c.clock.settle(c.replica(2).propose(1)), 101);
  for (const id of [1, 2, 3]) c.crash(id);
  await assert.rejects(c.start(1), { code: "DATA_DIRECTORY", message });
  // The way out if it is the others that are not wanted.
  await c.disks.get(1)!.remove("ousted");
  await c.start(1);
  assert.equal(await c.clock.settle(c.replica(1).read(null)), 3);
});

for (const founders of [1, 3]) {
  test(`a member that is left over does not stop a cluster of ${founders} that is in use`, async () => {
    const { c, clusterId, beginAnew } = await grown(founders, 1);
    await beginAnew();
    await c.start(founders + 1, clusterId);
    await c.clock.pass(5000);
    assert.match(c.faults(1).join(), /was formed with other data directories/);
    c.crash(1);
    await c.start(1);
    await c.clock.pass(5000);
    for (const id of c.ids) assert.equal(await c.clock.settle(c.replica(id).read(null)), 3);
  });
}

test("nor do several, once it has added members of its own", async () => {
  const { c, clusterId, beginAnew } = await grown(1, 3);
  await beginAnew();
  await c.clock.settle(c.replica(1).addMember({ address: "memory:2", learner: true }));
  for (const id of [3, 4]) await c.start(id, clusterId);
  await c.clock.pass(5000);
  assert.equal(await c.clock.settle(c.replica(1).read(null)), 3);
});

test("a first member that was away while many others joined takes part again", async () => {
  const c = new MemoryCluster({ replicas: 3, later: 4, machine });
  await c.startAll();
  await c.clock.settle(c.replica(1).propose(1));
  c.crash(3);
  for (const id of [4, 5, 6, 7]) {
    await c.clock.settle(c.replica(1).addMember({ address: `memory:${id}`, learner: true }));
    await c.start(id, c.replica(1).status().clusterId);
  }
  await c.clock.pass(2000);
  await c.start(3);
  assert.equal(await c.clock.settle(c.replica(3).propose(1)), 2);
});

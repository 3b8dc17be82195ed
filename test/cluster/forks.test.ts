// Replicas go back to copies of their disks, of which the last one was taken some commands later (G12).
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import { MemoryDisk } from "../../src/library/wal/memory-disk.js";
import { MemoryCluster } from "../support/memory-cluster.js";

const OUTVOTED = /a majority of the cluster has another history/;
const machine = () =>
  jsonMachine({
    initial: { total: 0 },
    apply: (state, add: number) => (state.total += add),
    query: (state, _query: null) => state.total,
  });

/** Replicas 1 and 2 run again with the total 1. Replica 3 is down, and has 31. */
async function goneBack() {
  const c = new MemoryCluster({ replicas: 3, machine });
  const add = async (amount: number): Promise<void> => {
    await c.clock.settle(c.replica(1).propose(amount));
    await c.clock.pass(2000);
  };
  await c.startAll();
  await add(1);
  const copies = new Map([1, 2].map((id) => [id, new MemoryDisk()]));
  for (const [id, copy] of copies)
    for (const name of c.disks.get(id)!.names()) copy.put(name, c.disks.get(id)!.bytesOf(name));
  for (const amount of [10, 10, 10]) await add(amount);
  for (const id of c.ids) c.crash(id);
  for (const [id, copy] of copies) {
    c.disks.set(id, copy);
    await c.start(id);
  }
  const totalAt = (id: number, local = false) => c.clock.settle(c.replica(id).read(null, { local }));
  assert.equal(await totalAt(1), 1);
  return { c, add, totalAt };
}

test("if no command has followed, the others take what only the later copy has", async () => {
  const { c, totalAt } = await goneBack();
  await c.start(3);
  await c.clock.pass(1000);
  for (const id of c.ids) assert.equal(await totalAt(id), 31);
});

test("after a single command, the later copy answers nothing and stays stopped, even if histories get lost", async () => {
  const { c, add, totalAt } = await goneBack();
  await add(100);
  const wires = [1, 2].flatMap((id) => [c.network.wire(id, 3), c.network.wire(3, id)]);
  for (const wire of wires) wire.dropKind = "history";
  await c.start(3);
  await assert.rejects(totalAt(3), { code: "UNAVAILABLE" });
  for (const wire of wires) wire.dropKind = "";
  assert.match((await c.clock.settle(c.replica(3).crashed)).message, OUTVOTED);
  c.crash(3);
  await assert.rejects(c.start(3), OUTVOTED);
  for (const id of [1, 2]) assert.equal(await totalAt(id), 101);
});

test("one against one, both have an alarm and serve nothing, until the third decides", async () => {
  const { c, add, totalAt } = await goneBack();
  await add(100);
  c.crash(2);
  await c.clock.pass(100);
  await c.start(3);
  await c.clock.pass(10_000);
  for (const id of [1, 3]) {
    assert.ok(c.replica(id).isOpen);
    assert.match(c.replica(id).status().alarms.join(), /has another history .* choose one yourself/);
    await assert.rejects(totalAt(id, true), /has another history/);
  }
  await c.start(2);
  assert.match((await c.clock.settle(c.replica(3).crashed)).message, OUTVOTED);
  await c.clock.pass(2000);
  assert.equal(await totalAt(1), 101);
  assert.deepEqual(c.replica(1).status().alarms, []);
});

// What callers, snapshots and readers of `applied` see while a slot is only partly executed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import { MemoryCluster } from "../support/memory-cluster.js";

/** A lone replica with a snapshot, which has then paused in the second command of a slot. */
async function paused() {
  let isStuck = true;
  const machine = () => {
    const inner = jsonMachine({
      initial: { names: [] as string[] },
      apply: (state, name: string) => state.names.push(name),
      query: (state, _query: null) => state.names.join(),
    });
    function* applyInSteps(name: string, slot: number) {
      while (name === "long" && isStuck) yield;
      return inner.apply(name, slot);
    }
    return { ...inner, applyInSteps };
  };
  const c = new MemoryCluster({ replicas: 1, machine });
  await c.startAll();
  const replica = c.replica(1);
  // Otherwise no virtual time would pass between its steps.
  replica.clock.soon = (task) => void replica.clock.at(replica.clock.now() + 1, task);
  await c.clock.settle(replica.propose("first"));
  await c.clock.settle(replica.snapshot());
  const slot = replica.appliedUpTo + 1;
  const answered: string[] = [];
  const calls = ["short", "long"].map((name) => replica.propose(name).then(() => answered.push(name)));
  await c.clock.pass(100);
  assert.equal(await replica.read(null, { local: true }), "first,short");
  const finish = async (): Promise<void> => {
    isStuck = false;
    await c.clock.settle(Promise.all(calls));
  };
  return { c, replica, slot, answered, finish };
}

test("a command is answered only when its slot has ended", async () => {
  const { c, answered, finish } = await paused();
  assert.deepEqual(answered, []);
  await finish();
  assert.deepEqual(answered, ["short", "long"]);
  await c.closeAll();
});

test("a snapshot has what a read has shown of a slot that has not ended", async () => {
  const { c, replica, slot, finish } = await paused();
  const snapshot = replica.snapshot();
  await c.clock.pass(100);
  await finish();
  assert.equal((await c.clock.settle(snapshot)).slot, slot);
  await c.closeAll();
});

test("the first reader of applied gets the rest of a slot, and is told that it cannot have the whole", async () => {
  const { c, slot, finish } = await paused();
  const rest = c.embedded(1).applied().next();
  await assert.rejects(c.clock.settle(c.embedded(1).applied({ from: slot }).next()), { from: slot + 1 });
  await finish();
  assert.deepEqual((await c.clock.settle(rest)).value, { slot, index: 1, command: "long", result: 3 });
  await c.closeAll();
});

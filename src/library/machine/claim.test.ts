// A machine belongs to one replica at a time, and starts with its initial state for each.
import assert from "node:assert/strict";
import { test } from "node:test";
import { claimMachine } from "./claim.js";
import { jsonMachine } from "./json-machine.js";

const counter = () =>
  jsonMachine({
    initial: { total: 1 },
    apply: (state, add: number) => (state.total += add),
    query: (state, _query: null) => state.total,
  });

test("a machine that another replica is using is refused with its id, until that replica releases it", async () => {
  const machine = counter();
  const release = await claimMachine(machine, 7);
  await assert.rejects(claimMachine(machine, 8), /replica 7 in this process already uses this state machine/);
  await claimMachine(counter(), 8);
  release();
  await claimMachine(machine, 8);
});

test("for the next replica, the machine starts with its initial state", async () => {
  const machine = counter();
  const release = await claimMachine(machine, 1);
  machine.apply(5, 1);
  release();
  (await claimMachine(machine, 1))();
  assert.equal(await machine.query(null), 1);
  machine.apply(5, 1);
  await claimMachine(machine, 1);
  assert.equal(await machine.query(null), 1, "also the third time");
});

test("a machine whose initial state is unknown can be used only once", async () => {
  const machine = {
    ...counter(),
    snapshot(): never {
      throw new Error("not written yet");
    },
  };
  (await claimMachine(machine, 1))();
  await assert.rejects(claimMachine(machine, 1), /another replica has used this state machine before/);
});

test("a machine that stores its state itself is not changed", async () => {
  const durable = { held: () => ({ slot: 0, meta: new Uint8Array(0) }) } as never;
  const machine = { ...counter(), durable, restore: () => Promise.reject(new Error("restored")) };
  (await claimMachine(machine, 1))();
  await claimMachine(machine, 2);
});

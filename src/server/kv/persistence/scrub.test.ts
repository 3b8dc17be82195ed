// A scrub checks everything that is on disk, however short its steps are, and while commands are executed.
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkpointing } from "../../../../test/support/checkpointing.js";
import { KvMachine } from "../machine.js";
import { MemoryMedium, MemoryRecordStore } from "../records/memory-record-store.js";
import { type RecordBatch, StoreCorrupt } from "../records/record-store.js";
import { compact, del, put } from "../requests/requests-for-tests.js";
import type { KvCommand } from "../state/commands.js";

const PACE = checkpointing(30, 8, 0, 3);
const ALWAYS = () => true;
const NEVER = () => false;

function commandOf(slot: number): KvCommand {
  if (slot % 40 === 39) return compact(Math.floor(slot / 2));
  if (slot % 7 === 3) return del(`key-${slot % 13}`);
  return put(`key-${(slot * 5) % 13}`, `value of ${slot}`);
}

async function advance(machine: KvMachine, from: number, to: number): Promise<void> {
  for (let slot = from; slot <= to; slot += 1) {
    machine.apply(commandOf(slot));
    if (slot % 3 === 0) await machine.commit(slot, new Uint8Array(0));
  }
}

async function filled(): Promise<{ medium: MemoryMedium; machine: KvMachine }> {
  const medium = new MemoryMedium();
  const machine = await KvMachine.open(new MemoryRecordStore(medium), PACE);
  await advance(machine, 1, 120);
  await machine.commit(120, new Uint8Array(0));
  await machine.settled();
  return { medium, machine };
}

/** Runs steps to the end of a pass. Returns how much was checked, and the sum of the parts of the whole. */
function pass(machine: KvMachine, isOver: () => boolean): { checked: number; part: number; steps: number } {
  let checked = 0;
  let part = 0;
  for (let steps = 1; ; steps += 1) {
    const step = machine.scrub(isOver);
    checked += step.checked;
    part += step.part;
    if (step.isEnd) return { checked, part, steps };
  }
}

test("a pass checks every record and chunk, in one step or in many, and the next pass starts over", async () => {
  const { machine } = await filled();
  const atOnce = pass(machine, NEVER);
  assert.equal(atOnce.steps, 1);
  for (let round = 0; round < 2; round += 1) {
    const oneByOne = pass(machine, ALWAYS);
    assert.equal(oneByOne.checked, atOnce.checked);
    assert.ok(oneByOne.steps >= atOnce.checked);
    assert.ok(Math.abs(oneByOne.part - 1) < 1e-9, `the parts add up to ${oneByOne.part}, not 1`);
  }
});

test("a pass over an empty store is complete after one step", async () => {
  const machine = await KvMachine.open(new MemoryRecordStore());
  assert.deepEqual(machine.scrub(ALWAYS), { checked: 0, part: 1, isEnd: true });
});

test("a pass finds any damaged or lost record that is still needed", async () => {
  const { medium } = await filled();
  const records = new MemoryRecordStore(medium).scan(0, 0, 1000);
  let found = 0;
  for (const { main, sub } of records) {
    for (const what of ["damage", "lose"] as const) {
      const { medium, machine } = await filled();
      medium[what](main, sub);
      for (const isOver of [ALWAYS, NEVER]) {
        try {
          pass(machine, isOver);
        } catch (error) {
          assert.ok(error instanceof StoreCorrupt);
          assert.ok(error.message.includes(`${main}.${sub}`));
          found += 1;
        }
      }
    }
  }
  // Records that only wait to be removed do not matter.
  assert.ok(found >= 4 * (records.length - 8), `${found} of ${records.length} records`);
});

test("a pass finds a damaged or lost chunk of the index checkpoint, and a damaged head", async () => {
  const { medium } = await filled();
  assert.ok(medium.chunks.size > 2);
  for (const [name, chunk] of medium.chunks) {
    const one = await filled();
    const sealed = chunk.sealed.slice();
    sealed[sealed.length - 1]! ^= 1;
    one.medium.chunks.set(name, { ...chunk, sealed });
    assert.throws(() => pass(one.machine, ALWAYS), StoreCorrupt);
    const other = await filled();
    other.medium.chunks.delete(name);
    assert.throws(() => pass(other.machine, NEVER), StoreCorrupt);
  }
  const { medium: headless, machine } = await filled();
  headless.head![headless.head!.length - 1]! ^= 1;
  assert.throws(() => pass(machine, NEVER), StoreCorrupt);
});

/** Resolves some time after the old chunks are gone, as lmdb does. */
class SlowStore extends MemoryRecordStore {
  override async commit(batch: RecordBatch): Promise<void> {
    await super.commit(batch);
    await new Promise(setImmediate);
    await new Promise(setImmediate);
  }
}

test("a checkpoint is not checked while a commit is replacing it", async () => {
  const machine = await KvMachine.open(new SlowStore(), PACE);
  for (let slot = 1; slot <= 200; slot += 1) {
    machine.apply(commandOf(slot));
    const commit = machine.commit(slot, new Uint8Array(0));
    await new Promise(setImmediate);
    machine.scrub(NEVER);
    await commit;
    machine.scrub(NEVER);
  }
});

test("commands, commits, compactions and restored snapshots during a pass are not mistaken for damage", async () => {
  const { machine } = await filled();
  const { machine: other } = await filled();
  for (let slot = 121; slot < 600; slot += 1) {
    machine.apply(commandOf(slot));
    machine.scrub(ALWAYS);
    if (slot % 5 !== 0) continue;
    const commit = machine.commit(slot, new Uint8Array(0));
    machine.scrub(ALWAYS);
    await commit;
    if (slot % 150 === 0) await machine.restore(other.snapshot());
  }
});

test("records that a compaction removed are not reported as lost, even if the index checkpoint has them", async () => {
  // More keys than the compactor visits in its first slice, which runs when the store is opened.
  const keys = Array.from({ length: 1_200 }, (_, i) => `key-${i}`);
  const pace = checkpointing(10, 5_000, 0, 1_000);
  const medium = new MemoryMedium();
  const machine = await KvMachine.open(new MemoryRecordStore(medium), pace);
  for (const value of ["old", "new"]) for (const key of keys) machine.apply(put(key, value));
  machine.apply(del("key-0"));
  await machine.commit(1, new Uint8Array(0));
  machine.apply(compact(2 * keys.length + 1));
  await machine.commit(2, new Uint8Array(0));
  await machine.settled();
  const again = await KvMachine.open(new MemoryRecordStore(medium), pace);
  assert.ok(pass(again, NEVER).checked > keys.length - 2);
});

test("a step can also end among keys whose records a compaction released, and no key is counted twice", async () => {
  const machine = await KvMachine.open(new MemoryRecordStore());
  for (let i = 0; i < 50; i += 1) machine.apply(put(`key-${i}`, ""));
  for (let i = 0; i < 49; i += 1) machine.apply(del(`key-${i}`));
  // This compaction is not durable, so the compactor does not remove anything.
  machine.apply(compact(100));
  const { part, steps } = pass(machine, ALWAYS);
  assert.ok(steps >= 50, `${steps} steps`);
  assert.ok(Math.abs(part - 1) < 1e-9, `the parts add up to ${part}, not 1`);
});

test("every record of a key with a long history counts as an equal part, so that none is checked in a hurry", async () => {
  const machine = await KvMachine.open(new MemoryRecordStore());
  for (let i = 0; i < 100; i += 1) machine.apply(put("busy", `${i}`));
  for (let i = 0; i < 100; i += 1) assert.equal(machine.scrub(ALWAYS).part, 0.01);
});

test("a pass gets past a key that changes faster than it is checked", async () => {
  const machine = await KvMachine.open(new MemoryRecordStore());
  machine.apply(put("busy", ""));
  for (let steps = 0; !machine.scrub(ALWAYS).isEnd; steps += 1) {
    assert.ok(steps < 10);
    for (const value of ["a", "b"]) machine.apply(put("busy", value));
  }
});

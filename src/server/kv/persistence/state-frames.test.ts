// Snapshots with an index and the store's entries: they restore the state of one moment, and whatever is damaged or
// lost, at the sender or on the way, is noticed before the old state is replaced.
import assert from "node:assert/strict";
import { test } from "node:test";
import { KvMachine } from "../machine.js";
import { MemoryMedium, MemoryRecordStore } from "../records/memory-record-store.js";
import { StoreCorrupt } from "../records/record-store.js";
import { FRESH_DIGEST } from "../records/running-digest.js";
import { compact, del, put } from "../requests/requests-for-tests.js";
import { KeyIndex } from "../state/key-index.js";
import { MvccStore, NEVER_COMPACTED } from "../state/mvcc-store.js";
import { ChunkEncoder } from "./index-checkpoint.js";
import { loadSnapshot } from "./loader.js";
import {
  BadSnapshot,
  encodeEndFrame,
  encodeHeaderFrame,
  encodeIndexEndFrame,
  encodeIndexFrames,
  framesOf,
} from "./snapshot.js";

const WITH_INDEX = 5;
const NO_META = new Uint8Array(0);

async function fresh(medium = new MemoryMedium()) {
  const records = new MemoryRecordStore(medium);
  return { medium, records, machine: await KvMachine.open(records) };
}

async function copiesOf(frames: AsyncIterable<Uint8Array>, between = async () => {}): Promise<Uint8Array[]> {
  const copies: Uint8Array[] = [];
  for await (const frame of frames) {
    copies.push(frame.slice());
    await between();
  }
  return copies;
}

async function* streamOf(frames: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* frames;
}

const hashOf = async (machine: KvMachine) => machine.query({ kind: "hash" });
const revisionsIn = (records: MemoryRecordStore) => records.scan(0, 0, 1e6).map(({ main }) => main);

/** Several chunks of the index and frames of entries. Its compaction is not committed, so nothing has been removed. */
async function large() {
  const source = await fresh();
  const { machine } = source;
  machine.apply({ kind: "leaseGrant", request: { ID: 7n, TTL: 10 } });
  for (let i = 0; i < 6_000; i += 1) {
    machine.apply(put(`key-${i % 4_500}`, `${i}`, { lease: i % 100 === 0 ? 7n : 0n }));
  }
  machine.apply(put("large", "x".repeat(5_000)));
  machine.apply(del("key-20", "key-21"));
  await machine.commit(1, NO_META);
  machine.apply(put("late", "1"));
  machine.apply(compact(5_000));
  return source;
}

test("the index is sent from protocol version 5 on, in a format that 0.2.0 refuses", async () => {
  const { machine } = await fresh();
  machine.apply(put("a", "1"));
  for (const [version, format, expected] of [
    [4, 2, ["header", "records", "end"]],
    [5, 6, ["header", "index", "indexEnd", "entries", "end"]],
  ] as const) {
    const frames = await copiesOf(machine.snapshot(version));
    const kinds: string[] = [];
    for await (const { kind } of framesOf(streamOf(frames))) kinds.push(kind);
    assert.deepEqual([frames[0]![9], kinds], [format, expected]);
  }
});

test("changes, commits and compactions during the snapshot do not show, and compacted records stay behind", async () => {
  const { machine } = await large();
  const expected = await fresh();
  await expected.machine.restore(machine.snapshot());
  let slot = 1;
  const frames = await copiesOf(machine.snapshot(WITH_INDEX), async () => {
    slot += 1;
    machine.apply(put(`key-${slot * 100}`, "later"));
    machine.apply(del(`key-${4_000 + slot}`));
    if (slot === 4) machine.apply({ kind: "leaseRevoke", request: { ID: 7n } });
    if (slot > 5) machine.apply(compact(machine.revision));
    await machine.commit(slot, NO_META);
  });
  const target = await fresh();
  await target.machine.restore(streamOf(frames));
  assert.deepEqual(revisionsIn(target.records), revisionsIn(expected.records));
  assert.deepEqual(await hashOf(target.machine), await hashOf(expected.machine));
  // What only the index knows: versions, creation revisions, and the keys of leases.
  for (const one of [target.machine, expected.machine]) {
    for (let i = 1; i < 4_500; i += 1) if (i % 200 > 0) one.apply(put(`key-${i}`, "again"));
    one.apply({ kind: "leaseRevoke", request: { ID: 7n } });
  }
  assert.deepEqual(await hashOf(target.machine), await hashOf(expected.machine));
});

test("the index becomes the checkpoint, so a restart reads no records, unless the first commit has failed", async () => {
  const source = await large();
  for (const fails of [false, true]) {
    const { medium, machine } = await fresh();
    await machine.restore(source.machine.snapshot(WITH_INDEX));
    medium.isFull = fails;
    if (fails) await assert.rejects(machine.commit(2, NO_META), { code: "ENOSPC" });
    medium.isFull = false;
    await machine.commit(2, NO_META);
    await machine.settled();
    const records = new MemoryRecordStore(medium);
    const scan = records.scan.bind(records);
    let scans = 0;
    records.scan = (...range) => {
      scans += 1;
      return scan(...range);
    };
    assert.deepEqual(await hashOf(await KvMachine.open(records)), await hashOf(source.machine));
    assert.equal(scans > 0, fails);
  }
});

test("any frame that is lost, repeated or moved is noticed, and nothing changes", async () => {
  const frames = await copiesOf((await large()).machine.snapshot(WITH_INDEX));
  assert.ok(frames.length > 9);
  const { machine } = await fresh();
  machine.apply(put("mine", "1"));
  const before = await hashOf(machine);
  const wrong: Uint8Array[][] = [];
  // The first two are the header and the leases.
  for (let i = 2; i < frames.length; i += 1) {
    const head = frames.slice(0, i);
    const frame = frames[i]!;
    const tail = frames.slice(i + 1);
    wrong.push([...head, ...tail], [...head, frame, frame, ...tail]);
    if (tail.length > 0) wrong.push([...head, tail[0]!, frame, ...tail.slice(1)]);
  }
  for (const [i, some] of wrong.entries()) {
    await assert.rejects(machine.restore(streamOf(some)), BadSnapshot, `case ${i}`);
  }
  assert.deepEqual(await hashOf(machine), before);
});

test("the sender notices any record that is damaged or lost, whether its pack is sent whole or not", async () => {
  for (const harm of ["damage", "lose"] as const) {
    // The compaction releases only revision 2, which is in the first pack.
    for (let revision = 3; revision <= 12; revision += 1) {
      const { medium, machine } = await fresh();
      for (let i = 0; i < 10; i += 1)
        machine.apply(put(`key-${Math.max(i, 1)}`, "x".repeat(i === 9 ? 5_000 : 1)));
      machine.apply(del("key-5"));
      await machine.commit(1, NO_META);
      machine.apply(compact(7));
      await copiesOf(machine.snapshot(WITH_INDEX));
      medium[harm](revision, 0);
      await assert.rejects(copiesOf(machine.snapshot(WITH_INDEX)), StoreCorrupt, `${harm} ${revision}`);
    }
  }
});

test("a store that returns the same entries again and again is reported as damaged, not read forever", async () => {
  const { records, machine } = await large();
  const visit = records.visitEntries.bind(records);
  records.visitEntries = (_main, _sub, take) => visit(0, 0, take);
  await assert.rejects(copiesOf(machine.snapshot(WITH_INDEX)), /out of order/);
});

test("the changes of one key may take several frames, and are decoded with pauses", async () => {
  const index = new KeyIndex();
  const revision = 2 ** 47;
  for (let main = 2 ** 30; main <= revision; main += 2 ** 30) index.put("a", main, 2 ** 30);
  const store = new MvccStore(new MemoryRecordStore(), index, revision, NEVER_COMPACTED, FRESH_DIGEST);
  const encoder = new ChunkEncoder(store, "", revision, revision, 1);
  while (!encoder.step());
  const frames = [...encodeIndexFrames(encoder.take())];
  assert.equal(frames.length, 2);
  let pauses = 0;
  const records = new MemoryRecordStore(new MemoryMedium(), async () => {
    pauses += 1;
  });
  const header = encodeHeaderFrame(revision, NEVER_COMPACTED, FRESH_DIGEST);
  const all = [header, ...frames, encodeIndexEndFrame(1, index), encodeEndFrame(0)];
  const loaded = await loadSnapshot(streamOf(all), records, await records.replacement());
  assert.equal(loaded.store.index.changes, index.changes);
  assert.ok(pauses > all.length + 1, `${pauses} pauses`);
});

// What the search `pages` does not draw: files with several sheets of checksums, wrong entries, and damage in each
// place.
import assert from "node:assert/strict";
import { test } from "node:test";
import { openPageMachine } from "../../../../test/support/page-cluster.js";
import { FOLDER, MemoryPageDisk } from "../../../../test/support/page-disk.js";
import { Random } from "../../../base/random.js";
import { StateCorrupt } from "../../../library/machine/machine.js";
import { MemoryDisk } from "../../../library/wal/memory-disk.js";
import { BLOCK_BYTES } from "../../blocks/blocks.js";
import type { CommitEntry } from "../../blocks/changes/entry.js";
import { MalformedEntry } from "../../blocks/changes/patches.js";
import { ScratchFile } from "../../blocks/files/scratch-file.js";
import { PAGE_SIZES } from "../../blocks/sizes.js";
import type { PageMachine } from "./machine.js";
import { entriesOf, filling, NO_META, write } from "./writes-for-tests.js";

const SIZES = { ...PAGE_SIZES, memoryBytes: 0, pieceBlocks: 4 };

async function savedWith(blocks: number): Promise<{ memory: MemoryDisk; machine: PageMachine }> {
  const memory = new MemoryDisk();
  const machine = await openPageMachine(new MemoryPageDisk(memory), SIZES);
  write(machine, filling(0, blocks, 1));
  await machine.durable.commit(1, NO_META);
  return { memory, machine };
}

test("a save that adds a sheet of checksums is atomic, wherever the power fails", async () => {
  const { memory, machine } = await savedWith(1020);
  const digests = [machine.digest()];
  write(machine, filling(1015, 15, 2));
  write(machine, filling(1016, 1, 3));
  digests.push(machine.digest());
  const images: MemoryDisk[] = [];
  const random = new Random(1);
  (machine.durable.disk as MemoryPageDisk).beforeChange = () => images.push(memory.crashImage(random).disk);
  await machine.durable.commit(2, NO_META);
  const slots = new Set<number>();
  for (const image of images) {
    const restarted = await openPageMachine(new MemoryPageDisk(image));
    const { slot } = restarted.durable.held();
    assert.equal(restarted.digest(), digests[slot - 1]);
    assert.ok(restarted.durable.scrub(() => false).isEnd);
    slots.add(slot);
  }
  assert.deepEqual([...slots], [1, 2]);
});

test("an entry that contradicts itself is refused, and changes nothing", async () => {
  const { machine } = await savedWith(2);
  const entry = entriesOf(machine, filling(1, 2, 2))[0] as CommitEntry;
  const digest = machine.digest();
  for (const wrong of [
    { size: 2 * BLOCK_BYTES },
    { size: 4 * BLOCK_BYTES },
    { patches: entry.patches.with(5000, 9) },
    { patches: entry.patches.subarray(0, -1) },
    { patches: Uint8Array.of(...entry.patches, ...entry.patches) },
  ]) {
    assert.throws(() => machine.apply({ ...entry, ...wrong }), MalformedEntry);
    assert.deepEqual([machine.digest(), machine.durable.uncommittedBytes()], [digest, 0]);
  }
  assert.ok(machine.apply(entry));
});

test("a block that changes again and again takes memory only for the versions that are pinned", async () => {
  const { machine } = await savedWith(1);
  for (let byte = 2; byte < 50; byte += 1) {
    write(machine, filling(0, 1, byte));
    if (byte === 20) machine.durable.state.pin("reader");
  }
  assert.equal(machine.durable.uncommittedBytes(), 2 * BLOCK_BYTES);
});

for (const kind of ["pages", "sums"])
  test(`a scrub finds damage in the ${kind}, and the next start is empty but keeps the file`, async () => {
    const { memory, machine } = await savedWith(3);
    memory.bytesOf(`${FOLDER}state-1.${kind}`)[5]! ^= 1;
    assert.throws(() => machine.durable.scrub(() => false), StateCorrupt);
    await machine.durable.condemn();
    memory.crash();
    assert.equal((await openPageMachine(new MemoryPageDisk(memory))).durable.held().slot, 0);
    assert.equal(memory.bytesOf(`${FOLDER}damaged.db`).length, 3 * BLOCK_BYTES);
  });

test("a start survives the loss of one head, and reports the loss of both", async () => {
  for (const kinds of [["head"], ["intent"], ["head", "intent"]]) {
    const { memory } = await savedWith(3);
    for (const kind of kinds) memory.bytesOf(`${FOLDER}state-1.${kind}`)[5]! ^= 1;
    const faults: string[] = [];
    const { durable } = await openPageMachine(new MemoryPageDisk(memory), SIZES, (fault) =>
      faults.push(fault),
    );
    assert.deepEqual([durable.held().slot, faults.length], kinds.length === 1 ? [1, 0] : [0, 1]);
  }
});

test("a start that finds no head keeps the file, which may be the only copy", async () => {
  const { memory } = await savedWith(3);
  for (const kind of ["head", "intent"]) await memory.remove(`${FOLDER}state-1.${kind}`);
  await openPageMachine(new MemoryPageDisk(memory));
  assert.equal(memory.bytesOf(`${FOLDER}damaged.db`).length, 3 * BLOCK_BYTES);
});

test("a file that was set aside outlasts damage to the empty state after it", async () => {
  const { memory } = await savedWith(3);
  memory.bytesOf(`${FOLDER}state-1.sums`)[5]! ^= 1;
  const disk = new MemoryPageDisk(memory);
  await openPageMachine(disk, SIZES, () => {});
  for (const kind of ["head", "intent"])
    await (await disk.open(`state-2.${kind}`)).write(0, Uint8Array.of(1));
  await openPageMachine(disk, SIZES, () => {});
  assert.equal(memory.bytesOf(`${FOLDER}damaged.db`).length, 3 * BLOCK_BYTES);
  assert.ok(disk.names.includes("state-1.head"));
});

test("a scratch file finds damage in what it has spilled", () => {
  const memory = new MemoryDisk();
  const file = new ScratchFile(new MemoryPageDisk(memory), SIZES);
  file.write(0, new Uint8Array(2 * BLOCK_BYTES).fill(1));
  memory.bytesOf(memory.names()[0]!)[5] = 0;
  assert.throws(() => file.read(0, new Uint8Array(1)), { reason: "damaged" });
});

test("without room for all old versions, a reader is ended, and an older backup is not", async () => {
  const { memory, machine } = await savedWith(4);
  const { durable } = machine;
  const digest = machine.digest();
  const backup = machine.snapshot();
  write(machine, filling(0, 4, 2));
  await durable.commit(2, NO_META);
  const reader = durable.state.pin("reader");
  write(machine, filling(0, 4, 3));
  memory.quota = memory.used;
  await durable.commit(3, NO_META);
  assert.throws(() => durable.readBlock(reader, 0), { reason: "evicted" });
  const copy = await openPageMachine(new MemoryPageDisk(new MemoryDisk()));
  await copy.restore(backup);
  assert.equal(copy.digest(), digest);
});

test("a snapshot that is wrong, or does not fit, leaves the state and the folder as they were", async () => {
  const { memory, machine } = await savedWith(1);
  const other = (await savedWith(8)).machine;
  const before = [machine.digest(), memory.names()];
  async function* spoiled(): AsyncGenerator<Uint8Array> {
    for await (const chunk of other.snapshot()) yield chunk.length > 100 ? chunk.with(100, 9) : chunk;
  }
  await assert.rejects(machine.restore(spoiled()), /state-2\.pages is damaged: its blocks do not match/);
  memory.quota = memory.used + BLOCK_BYTES;
  await assert.rejects(machine.restore(other.snapshot()), { code: "ENOSPC" });
  assert.deepEqual([machine.digest(), memory.names()], before);
  assert.ok(other.durable.state.pins.isEmpty);
});

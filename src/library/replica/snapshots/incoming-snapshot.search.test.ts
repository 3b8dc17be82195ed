// Receiving a snapshot: after a crash at any time it can be received again, and whatever arrives, only the announced
// snapshot is accepted.
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkNewest, diskWith, name, sample } from "../../../../test/support/snapshot-samples.js";
import { endings, stopEverywhere } from "../../../../test/support/stopping-disk.js";
import { isNoSpace, noSpace } from "../../../base/no-space.js";
import type { Disk } from "../../wal/disk.js";
import { MemoryDisk } from "../../wal/memory-disk.js";
import { SnapshotFiles } from "./files.js";
import { FRAME_BYTES, FRAME_HEAD, SECTOR, SnapshotDamaged, type SnapshotInfo } from "./format.js";
import type { Incoming } from "./incoming-snapshot.js";

const PIECE = FRAME_BYTES - FRAME_HEAD;
const FIRST_STATE = SECTOR + FRAME_HEAD + 40;

const large = sample(20, 5 * PIECE + 300);

interface Source {
  readonly info: SnapshotInfo;
  readonly bytes: Uint8Array;
}

async function sourceOf(one: typeof large): Promise<Source> {
  const disk = await diskWith(one);
  return { info: (await SnapshotFiles.open(disk)).newest!, bytes: disk.bytesOf(name(one.slot)).slice() };
}

async function feed(
  incoming: Incoming,
  bytes: Uint8Array,
  pieceBytes: number,
  upTo = bytes.length,
): Promise<void> {
  while (incoming.offset < upTo) {
    const to = Math.min(upTo, incoming.offset + pieceBytes);
    await incoming.append(bytes.subarray(incoming.offset, to));
  }
}

async function receiveAll(disk: Disk, { info, bytes }: Source, pieceBytes: number): Promise<SnapshotFiles> {
  const files = await SnapshotFiles.open(disk);
  const incoming = await files.receive(info);
  await feed(incoming, bytes, pieceBytes);
  assert.deepEqual(await incoming.finish(), info);
  return files;
}

for (const [what, one, pieceBytes, seeds] of [
  ["a small snapshot in pieces of 300 bytes", sample(20, 1500), 300, 12],
  ["a snapshot with several frames", large, 200_000, 2],
] as const) {
  test(`after a crash at any step of receiving ${what} it is there or can be received again`, async () => {
    const before = sample(5, 300);
    const old = await diskWith(before);
    const source = await sourceOf(one);
    await stopEverywhere({
      before: async () => old.copy(),
      run: async (disk) => {
        await receiveAll(disk, source, pieceBytes);
      },
      check: async (disk, isDone) => {
        const files = await SnapshotFiles.open(disk);
        const slot = await checkNewest(files, [before, one]);
        assert.ok(slot === 20 || (slot === 5 && !isDone));
        if (slot === 5) {
          assert.deepEqual(disk.names(), [name(5)]);
          const incoming = await files.receive(source.info);
          await feed(incoming, source.bytes, pieceBytes);
          await incoming.finish();
          assert.equal(await checkNewest(files, [one]), 20);
        }
        disk.crash();
        const again = await SnapshotFiles.open(disk);
        assert.equal(await checkNewest(again, [one]), 20);
        assert.deepEqual(disk.names(), [name(5), name(20)]);
      },
      endings: endings(seeds),
    });
  });
}

test("a wrong byte anywhere in a frame is noticed before that frame is written", async () => {
  const source = await sourceOf(sample(20, 1200));
  for (let at = SECTOR; at < source.bytes.length; at += 11) {
    const disk = new MemoryDisk();
    const incoming = await (await SnapshotFiles.open(disk)).receive(source.info);
    const wrong = source.bytes.slice();
    wrong[at] = wrong[at]! ^ 4;
    await assert.rejects(feed(incoming, wrong, 500), SnapshotDamaged, `byte ${at}`);
    const end = at < FIRST_STATE ? 0 : FIRST_STATE;
    assert.equal(disk.bytesOf(name(20, ".part")).length, end);
    await incoming.abandon();
    assert.deepEqual(disk.names(), []);
  }
});

test("a file that ends within a frame is not accepted", async () => {
  const one = await sourceOf(sample(20, 1200));
  const info = { ...one.info, bytes: one.info.bytes - 100 };
  const disk = new MemoryDisk();
  const incoming = await (await SnapshotFiles.open(disk)).receive(info);
  await feed(incoming, one.bytes, 500, info.bytes);
  await assert.rejects(incoming.finish(), SnapshotDamaged);
  assert.deepEqual(disk.names(), []);
});

test("another snapshot than the announced one, or more bytes than announced, are not accepted", async () => {
  const source = await sourceOf(sample(20, 1200));
  const other = await sourceOf({ ...sample(21, 1200), slot: 20 });
  assert.equal(other.bytes.length, source.bytes.length);
  const disk = new MemoryDisk();
  const files = await SnapshotFiles.open(disk);
  const incoming = await files.receive(source.info);
  await feed(incoming, other.bytes, 500);
  await assert.rejects(incoming.append(Uint8Array.of(1)), SnapshotDamaged);
  await assert.rejects(incoming.finish(), SnapshotDamaged);
  assert.deepEqual(disk.names(), []);
  const second = await files.receive(source.info);
  await assert.rejects(second.append(new Uint8Array(source.bytes.length + 1)), SnapshotDamaged);
  assert.equal(second.offset, SECTOR);
});

test("a snapshot can arrive while one of the same slot is written", async () => {
  class UnevenDisk extends MemoryDisk {
    ticks = 0;
    override async syncDirectory() {
      const { ticks } = this;
      this.ticks = 0;
      for (let i = 0; i < ticks; i += 1) await Promise.resolve();
      await super.syncDirectory();
    }
  }
  const source = await sourceOf(sample(20, 1200));
  const disk = new UnevenDisk();
  const files = await SnapshotFiles.open(disk);
  const incoming = await files.receive(source.info);
  await feed(incoming, source.bytes, 500);
  // The first directory sync ends last.
  disk.ticks = 500;
  const made = files.write(20, Uint8Array.of(1), (async function* () {})());
  await Promise.all([made, incoming.finish()]);
  assert.equal(files.all.length, 1);
  await files.verify(files.newest!);
});

test("if there is no space to rename the complete file, the snapshot can be received again", async () => {
  const source = await sourceOf(sample(20, 1200));
  const disk = new MemoryDisk();
  const rename = disk.rename.bind(disk);
  disk.rename = () => Promise.reject(noSpace("full"));
  const files = await SnapshotFiles.open(disk);
  const incoming = await files.receive(source.info);
  await feed(incoming, source.bytes, 500);
  await assert.rejects(incoming.finish(), isNoSpace);
  disk.rename = rename;
  const again = await files.receive(source.info);
  await feed(again, source.bytes, 500);
  await again.finish();
  assert.deepEqual(disk.names(), [name(20)]);
});

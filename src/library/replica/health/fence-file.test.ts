// The file `diverged` exists or not, whatever happens while it is written. A damaged one still fences the replica.
import assert from "node:assert/strict";
import { test } from "node:test";
import { endings, stopEverywhere } from "../../../../test/support/stopping-disk.js";
import { MemoryDisk } from "../../wal/memory-disk.js";
import { type Fence, readFence, removeFence, writeFence } from "./fence-file.js";

const FENCE: Fence = { slot: 2048, members: [2, 70, 65535] };

test("a fence can be read after it was written, and until it is removed", async () => {
  const disk = new MemoryDisk();
  assert.equal(await readFence(disk), null);
  for (const fence of [FENCE, { slot: 4096, members: [3] }]) {
    await writeFence(disk, fence);
    assert.deepEqual(await readFence(disk), fence);
  }
  await removeFence(disk);
  assert.equal(await readFence(disk), null);
  assert.deepEqual(disk.names(), []);
});

test("a crash at any step of writing leaves the whole file or none, and the file once it is written", async () => {
  const steps = await stopEverywhere({
    before: async () => new MemoryDisk(),
    run: (disk) => writeFence(disk, FENCE),
    check: async (disk, isDone) => {
      const fence = await readFence(disk);
      assert.ok(fence === null ? !isDone : fence.slot === FENCE.slot);
    },
    endings: endings(6),
  });
  assert.ok(steps >= 5);
});

test("a crash at any step of removing leaves the whole file or none, and none once it is removed", async () => {
  await stopEverywhere({
    before: async () => {
      const disk = new MemoryDisk();
      await writeFence(disk, FENCE);
      return disk;
    },
    run: removeFence,
    check: async (disk, isDone) => {
      const fence = await readFence(disk);
      assert.ok(fence === null || (!isDone && fence.slot === FENCE.slot));
    },
    endings: endings(4),
  });
});

test("a damaged file still fences, but names no members", async () => {
  const disk = new MemoryDisk();
  await writeFence(disk, FENCE);
  const good = await disk.read("diverged");
  for (let at = 0; at < good.length; at += 1) {
    for (const bytes of [good.with(at, good[at]! ^ 0x10), good.slice(0, at)]) {
      const damaged = new MemoryDisk();
      const file = await damaged.open("diverged", true);
      await new Promise<void>((resolve) => file.write(0, bytes, () => resolve()));
      await file.close();
      assert.deepEqual(await readFence(damaged), { slot: 0, members: [] });
    }
  }
});

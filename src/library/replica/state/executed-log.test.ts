// The limits of what a replica keeps for an archive that does not advance.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ExecutedLog } from "./executed-log.js";
import { Timeline } from "./timeline.js";

test("the log is held back by at most 1 GiB, and only while the disk has room", async () => {
  const space = { isFull: false, free: 1 << 30 };
  const log = new ExecutedLog({
    // Each slot has a MiB, and the log ends at the one that is asked about.
    wal: {
      compactedUpTo: 0,
      compactable: (slot: number, tailBytes: number) => Math.max(0, slot - (tailBytes >> 20)),
    },
    disk: { freeBytes: async () => space.free },
    executor: { appliedUpTo: 0 },
    space,
  } as never);
  assert.equal(log.releasedOf(500), 0);
  await log.holdAfter(10);
  assert.deepEqual(
    [5, 500, 3000].map((slot) => log.releasedOf(slot)),
    [5, 10, 3000 - 1024],
  );
  space.isFull = true;
  assert.equal(log.releasedOf(500), 500);
  Object.assign(space, { isFull: false, free: 100 << 20 });
  await log.holdAfter(10);
  assert.equal(log.releasedOf(500), 500);
});

test("a long timeline gets coarser, and its times only get later", () => {
  const timeline = new Timeline();
  const slots = Array.from({ length: 300_000 }, (_, i) => i + 1);
  for (const slot of slots) timeline.add({ slot, sum: 0, time: slot });
  const times = slots.map((slot) => timeline.atOrAfter(slot)!.time);
  assert.ok(slots.every((slot, i) => times[i]! >= slot && times[i]! < slot + 16));
  assert.ok(new Set(times).size <= 100_000);
});

// A held log has a limit, and gives way to the cluster's writes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { LogHold } from "./log-hold.js";

const MIB = 1 << 20;

/** Each slot of its log takes 1 MiB. */
function holdOn(freeMib: number, isFull = false): LogHold {
  return new LogHold({
    wal: { compactable: (upTo, tailBytes) => Math.max(0, upTo - tailBytes / MIB) },
    disk: { freeBytes: async () => freeMib * MIB },
    space: { isFull },
  });
}

test("the log is held up to the size of the state, but at least up to 1 GiB", () => {
  const hold = holdOn(10_000);
  assert.equal(hold.releasedOf(1000, 5, MIB), 5);
  assert.equal(hold.releasedOf(3000, 5, MIB), 3000 - 1024);
  assert.equal(hold.releasedOf(3000, 5, 4000 * MIB), 5);
  assert.equal(hold.releasedOf(5000, 5, 4000 * MIB), 1000);
});

test("it is not held on a disk that is full, or has little room beyond what is needed", async () => {
  assert.equal(holdOn(10_000, true).releasedOf(1000, 5), 1000);
  const hold = holdOn(300);
  await hold.checkRoom();
  assert.equal(hold.releasedOf(1000, 5), 5);
  await hold.checkRoom(100 * MIB);
  assert.equal(hold.releasedOf(1000, 5), 1000);
});

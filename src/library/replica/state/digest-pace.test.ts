// Which digests are compared while there is one after every slot.
import assert from "node:assert/strict";
import { test } from "node:test";
import { DigestPace } from "./digest-pace.js";

test("all of a quiet cluster, round slots under load, and the last one before a pause", () => {
  const pace = new DigestPace();
  const chosen = (from: number, to: number, timeOf: (slot: number) => number) =>
    Array.from({ length: to - from + 1 }, (_, i) => from + i).filter((slot) =>
      pace.chooses({ slot, digest: 0 }, timeOf(slot)),
    );
  assert.deepEqual(
    chosen(1, 3, (slot) => 100 * slot),
    [1, 2, 3],
  );
  assert.deepEqual(chosen(4, 300, (slot) => 300 + slot).slice(-3), [128, 192, 256]);
  assert.deepEqual(
    [650, 700, 800].map((now) => pace.takeLast(() => now)?.slot),
    [undefined, 300, undefined],
  );
});

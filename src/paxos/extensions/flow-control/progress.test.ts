// How much the leader lets into a thin link at a time (P7).
import assert from "node:assert/strict";
import { test } from "node:test";
import { Progress } from "./progress.js";

const T = 500;
const VALUE_BYTES = 768 << 10;

/** Each value goes alone, and the next one is proposed before it has arrived. */
function limitAfterLoneValues(ms: number, isCarrying: boolean): number {
  const progress = new Progress(T);
  for (let slot = 1; slot <= 4; slot += 1) {
    progress.add(slot, 0, VALUE_BYTES, 0, slot * ms);
    progress.hasRoom(8 << 20);
    if (isCarrying) progress.carriedAt = (slot + 0.5) * ms;
    progress.acknowledged(slot, [], (slot + 1) * ms);
  }
  return progress.allowance.bytes;
}

test("P7: values that each take seconds on a link keep the limit low, but a quick link or a slow disk raises it", () => {
  assert.equal(limitAfterLoneValues(4 * T, true), 256 << 10);
  assert.equal(limitAfterLoneValues(T / 5, true), 4 << 20);
  assert.equal(limitAfterLoneValues(4 * T, false), 4 << 20);
});

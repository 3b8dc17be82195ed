// A link is congested while it reports progress, and not long after a single pause of a process.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Congestion } from "./congestion.js";

function afterReports(intervals: readonly number[], silentMs: number) {
  let now = 0;
  const congestion = new Congestion({ now: () => now, linked: () => [2], isQuorumWith: () => true });
  for (const ms of intervals) {
    now += ms;
    congestion.onCarrying(2, { bytes: 16_384, ms });
  }
  now += silentMs;
  return congestion.of(2);
}

test("rare reports add up, as for the records of TLS on a very slow link", () => {
  assert.equal(afterReports([260, 260, 260, 260], 250)?.ms, 1040);
});

test("a long pause within a message counts as a short delay", () => {
  assert.equal(afterReports([4000], 0)?.ms, 400);
  assert.equal(afterReports([4000], 600), null);
});

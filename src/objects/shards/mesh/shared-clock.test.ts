// Heartbeats can share a write only if they are sent at the same moment.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../../../test/support/wal-life.js";
import { SharedClock } from "./shared-clock.js";

test("heartbeats that begin at different times soon coincide, and none is late", () => {
  const manual = new ManualClock();
  const clock = new SharedClock(manual, 100);
  const moments: number[] = [];
  const beat = (last: number): void => {
    const now = clock.now();
    assert.ok(now - last <= 110, `${now - last} ms between two heartbeats`);
    if (now > 2000) moments.push(now);
    clock.at(now + clock.heartbeatMs, () => beat(now));
  };
  for (let shard = 0; shard < 12; shard += 1) clock.at(1 + 7 * shard, () => beat(0));
  while (manual.now() < 3000) manual.advance(1);
  assert.equal(moments.length, 120);
  assert.equal(new Set(moments).size, 10);
});

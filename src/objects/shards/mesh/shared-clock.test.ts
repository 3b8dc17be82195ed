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

test("a timer that fires early, and is set again for the same beat, runs once each time", () => {
  const fires: (() => void)[] = [];
  const clock = new SharedClock(
    { now: () => 0, wallNow: () => 0, at: (_at, task) => fires.push(task), cancel() {}, soon() {} },
    50,
  );
  let runs = 0;
  const task = () => {
    runs += 1;
    if (runs < 5) clock.at(1000, task);
  };
  clock.at(1000, task);
  fires[0]!();
  assert.deepEqual([runs, fires.length], [1, 2]);
});

test("a task for the end of a turn follows that turn's tasks, and does not wait for those that are left", async () => {
  let now = 0;
  const turns: (() => void)[] = [];
  const clock = new SharedClock(
    { now: () => now, wallNow: () => now, at() {}, cancel() {}, soon: (turn) => void turns.push(turn) },
    50,
  );
  const ran: string[] = [];
  clock.afterTurn(() => ran.push("after"));
  clock.soon(() => {
    now += 100;
    ran.push("slow");
  });
  clock.soon(() => ran.push("left"));
  for (const turn of turns) {
    turn();
    await Promise.resolve();
  }
  assert.deepEqual(ran, ["slow", "after", "left"]);
});

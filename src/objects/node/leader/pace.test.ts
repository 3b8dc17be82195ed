// When the shards of a thread pause between their rounds.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../../../test/support/wal-life.js";
import { Pace } from "./pace.js";

for (const [name, { tasks, roundMs, workMs }, pauseMs] of [
  ["a busy thread pauses for as long as it has worked", { tasks: 20, roundMs: 8, workMs: 3 }, 3],
  ["a pause is short, however long the work was", { tasks: 20, roundMs: 100, workMs: 90 }, 10],
  ["one caller never waits", { tasks: 1, roundMs: 8, workMs: 7 }, 0],
  ["a thread that mostly waits for distant nodes does not pause", { tasks: 20, roundMs: 60, workMs: 2 }, 0],
] as const) {
  test(name, async () => {
    const clock = new ManualClock();
    let worked = 0;
    const pace = new Pace({ clock, workMs: () => worked });
    const endRound = pace.beginRound(tasks);
    clock.advance(roundMs);
    worked += workMs;
    endRound();
    let isResumed = !pace.holdsBack(() => {
      isResumed = true;
    });
    let waited = 0;
    for (; !isResumed && waited < 100; waited += 1) {
      clock.advance(1);
      await Promise.resolve();
    }
    assert.deepEqual([waited, pace.isSaturated], [pauseMs, pauseMs > 0]);
  });
}

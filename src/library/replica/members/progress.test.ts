// Which learners keep up with a busy leader.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Progress } from "./progress.js";

/** Every 200 ms, the leader has 100 slots more. Returns what is said of a learner that has what `synced` says. */
function follow(synced: (chosen: number) => number): boolean[] {
  const progress = new Progress();
  return Array.from({ length: 20 }, (_, i) => {
    const chosen = 1000 + i * 100;
    progress.note(4, synced(chosen), chosen, i * 200);
    return progress.hasCaughtUp(4);
  });
}

test("a learner has caught up if it has what was chosen up to a second ago", () => {
  assert.ok(follow((chosen) => chosen).every(Boolean));
  assert.deepEqual(
    follow((chosen) => chosen - 300)
      .map(Number)
      .join(""),
    `000${"1".repeat(17)}`,
  );
  assert.ok(!follow((chosen) => chosen - 900).some(Boolean));
  assert.ok(!follow(() => 500).some(Boolean));
});

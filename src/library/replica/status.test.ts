// The listeners of a replica.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Listeners } from "./status.js";

test("events arrive in their order, even if the clock swaps its tasks", () => {
  const tasks: (() => void)[] = [];
  const listeners = new Listeners({ soon: (task) => tasks.push(task) });
  const leaders: number[] = [];
  listeners.add("leader", ({ leader }) => leaders.push(leader));
  listeners.emit("leader", { leader: 0, ballot: 0 });
  listeners.emit("leader", { leader: 2, ballot: 7 });
  for (const task of tasks.reverse()) task();
  assert.deepEqual(leaders, [0, 2]);
});

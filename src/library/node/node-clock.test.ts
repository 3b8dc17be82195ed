// Times further away than one of Node's timers can wait.
import assert from "node:assert/strict";
import { test } from "node:test";
import { mockTimers } from "../../../test/support/mock-timers.js";
import { MAX_TIMER_MS } from "../../base/timer-limit.js";
import { TIMER_SOURCE } from "../../runtime/timers.js";
import { NodeClock } from "./node-clock.js";

test("a task that is due in months runs then, unless it is canceled meanwhile", (t) => {
  let now = 0;
  mockTimers(t, "setTimeout");
  t.mock.method(TIMER_SOURCE, "now", () => now);
  const pass = (ms: number): void => {
    now += ms;
    t.mock.timers.tick(ms);
  };
  const clock = new NodeClock();
  const ran: string[] = [];
  clock.at(MAX_TIMER_MS + 10, () => ran.push("kept"));
  const canceled = clock.at(MAX_TIMER_MS + 10, () => ran.push("canceled"));
  pass(MAX_TIMER_MS);
  assert.equal(ran.length, 0);
  clock.cancel(canceled);
  pass(10);
  assert.deepEqual(ran, ["kept"]);
});

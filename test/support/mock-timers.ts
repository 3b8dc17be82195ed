// Synod ignores fake timers. This makes it follow those of one of our own tests.
import type { TestContext } from "node:test";
import { TIMER_SOURCE, type Timer } from "../../src/runtime/timers.js";

/** Advance them with `t.mock.timers.tick`. */
export function mockTimers(t: TestContext, name: "setTimeout" | "setInterval"): void {
  t.mock.timers.enable({ apis: [name] });
  const clearReal = TIMER_SOURCE.clearTimeout;
  const clearFake = name === "setTimeout" ? clearTimeout : clearInterval;
  const { mock } = t.mock.method(TIMER_SOURCE, name, globalThis[name]);
  t.mock.method(TIMER_SOURCE, "clearTimeout", (timer: Timer) => {
    const clear = mock.calls.some(({ result }) => result === timer) ? clearFake : clearReal;
    clear(timer as never);
  });
}

// Waits in real time. An aborted signal rejects with its reason, because it ends the caller's whole call.

import type { CancelSignal } from "../../base/cancel.js";
import type { Timers } from "../../base/clock.js";
import { MAX_TIMER_MS } from "../../base/timer-limit.js";
import { inTime } from "../../base/wait.js";

const TIMERS: Timers = {
  now: () => performance.now(),
  at: (at, task) => {
    const ms = Math.max(0, Math.ceil(at - performance.now()));
    return ms > MAX_TIMER_MS ? undefined : setTimeout(task, ms);
  },
  cancel: (timer) => clearTimeout(timer as NodeJS.Timeout | undefined),
};

/** Resolves like `promise`, or with null after `ms`. */
export function within<T>(promise: Promise<T>, ms: number, signal?: CancelSignal): Promise<T | null> {
  return inTime(TIMERS, ms, promise, signal);
}

export async function sleep(ms: number, signal?: CancelSignal): Promise<void> {
  await within(new Promise(() => {}), ms, signal);
}

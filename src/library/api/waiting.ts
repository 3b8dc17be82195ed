// How the features here wait for something about their replica. Every wait also ends when it is closed or has stopped.
import type { CancelSignal } from "../../base/cancel.js";
import type { Timers } from "../../base/clock.js";
import type { Waiters, WaitOptions } from "../replica/calls/waiters.js";

interface Observed {
  readonly clock: Timers;
  readonly isOpen: boolean;
  readonly waiters: Waiters;
}

export function waitUntil(replica: Observed, condition: () => boolean, options?: WaitOptions): Promise<void> {
  return replica.waiters.until(() => !replica.isOpen || condition(), options);
}

export function pause(replica: Observed, ms: number, signal?: CancelSignal): Promise<void> {
  return waitUntil(replica, () => false, { at: replica.clock.now() + ms, signal });
}

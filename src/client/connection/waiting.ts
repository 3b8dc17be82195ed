// Pauses of a client. An aborted signal rejects with its reason, because it ends the caller's whole call.

import type { CancelSignal } from "../../base/cancel.js";
import type { Timers } from "../../base/clock.js";
import { inTime } from "../../base/wait.js";

export async function sleepOrReject(clock: Timers, ms: number, signal?: CancelSignal): Promise<void> {
  await inTime(clock, ms, new Promise(() => {}), signal);
}

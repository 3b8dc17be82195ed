// Encodes a response that may be long, a slice in each turn of the event loop.
import { setImmediate } from "node:timers/promises";
import { concatBytes } from "../../../base/bytes.js";
import type { CancelSignal } from "../../../base/cancel.js";
import { type Budget, SLICE } from "../../kv/reads/read-scheduler.js";
import type { Steps } from "../../kv/reads/steps.js";

/** Rejects with the signal's reason. */
export async function encodeLong(
  encode: (budget: Budget) => Steps<Uint8Array[]>,
  signal: CancelSignal,
): Promise<Uint8Array> {
  const budget = { left: SLICE };
  const steps = encode(budget);
  for (;;) {
    const { done, value } = steps.next();
    if (done === true) return concatBytes(value);
    await setImmediate();
    if (signal.aborted) throw signal.reason;
    budget.left = SLICE;
  }
}

// Encodes a response that may be long, a slice in each turn of the event loop.

import type { CancelSignal } from "../../../base/cancel.js";
import type { Clock } from "../../../base/clock.js";
import type { Budget } from "../../kv/reads/read-scheduler.js";
import type { Steps } from "../../kv/reads/steps.js";
import type { StoreSizes } from "../../kv/sizes.js";

/** So many bytes that are copied into new memory cost one unit of `Budget`. */
const BYTES_PER_COST = 128;

/** Rejects with the signal's reason. */
export async function encodeLong(
  { clock, sizes }: { readonly clock: Pick<Clock, "soon">; readonly sizes: StoreSizes },
  encode: (budget: Budget) => Steps<Uint8Array[]>,
  signal: CancelSignal,
): Promise<Uint8Array> {
  const budget = { left: sizes.readBudget };
  const steps = joined(encode(budget), budget);
  for (;;) {
    const { done, value } = steps.next();
    if (done === true) return value;
    await new Promise<void>((resolve) => clock.soon(resolve));
    if (signal.aborted) throw signal.reason;
    budget.left = sizes.readBudget;
  }
}

function* joined(encoding: Steps<Uint8Array[]>, budget: Budget): Steps<Uint8Array> {
  const parts = yield* encoding;
  const whole = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    if (budget.left <= 0) yield;
    whole.set(part, at);
    at += part.length;
    budget.left -= part.length / BYTES_PER_COST;
  }
  return whole;
}

// Waits with a timeout, until a signal is aborted.

import type { CancelSignal } from "../../base/cancel.js";
import { MAX_TIMER_MS } from "../../base/timer-limit.js";

/** Resolves like `promise`, or with null after `ms`. Rejects with the signal's reason when it is aborted. */
export function within<T>(
  promise: Promise<T>,
  ms: number,
  signal: CancelSignal | undefined,
): Promise<T | null> {
  return new Promise((resolve, reject) => {
    const abort = (): void => end(() => reject(signal!.reason));
    const timer = ms > MAX_TIMER_MS ? undefined : setTimeout(() => end(() => resolve(null)), Math.max(0, ms));
    const end = (settle: () => void): void => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
      settle();
    };
    if (signal?.aborted) abort();
    else signal?.addEventListener("abort", abort);
    promise.then(
      (value) => end(() => resolve(value)),
      (error: unknown) => end(() => reject(error)),
    );
  });
}

const NEVER = new Promise<never>(() => {});

/** Rejects with the signal's reason when it is aborted. */
export async function sleep(ms: number, signal?: CancelSignal): Promise<void> {
  await within(NEVER, ms, signal);
}

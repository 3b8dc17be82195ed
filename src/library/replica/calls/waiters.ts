// Those who wait for something about a replica: for its leader, its phase, its state, its last command.
import type { CancelSignal } from "../../../base/cancel.js";
import type { Timers } from "../../../base/clock.js";

export interface WaitOptions {
  /** The wait ends at this time, or soon if that has passed. */
  readonly at?: number | undefined;
  readonly signal?: CancelSignal | undefined;
}

export class Waiters {
  readonly #clock: Timers;
  readonly #listeners = new Set<() => void>();

  constructor(clock: Timers) {
    this.#clock = clock;
  }

  /** Calls `listener` whenever something has changed. Returns a function that ends this. */
  observe(listener: () => void): () => void {
    const own = (): void => listener();
    this.#listeners.add(own);
    return () => void this.#listeners.delete(own);
  }

  /** Something has changed. */
  wake(): void {
    for (const listener of this.#listeners) listener();
  }

  /** Resolves once `condition` holds, the time has come, or the signal is aborted. */
  until(
    condition: () => boolean,
    { at = Number.POSITIVE_INFINITY, signal }: WaitOptions = {},
  ): Promise<void> {
    if (signal?.aborted || condition()) return Promise.resolve();
    const clock = this.#clock;
    return new Promise((resolve) => {
      const end = (): void => {
        stopObserving();
        signal?.removeEventListener("abort", end);
        clock.cancel(timer);
        resolve();
      };
      const stopObserving = this.observe(() => condition() && end());
      const timer = Number.isFinite(at) ? clock.at(at, end) : undefined;
      signal?.addEventListener("abort", end);
    });
  }
}

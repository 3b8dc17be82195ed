// Keeps the calls that a client has open on one port within what that port takes. The others wait here in order, where
// they cannot have run, and need neither a socket nor the replica's memory.
import type { CancelSignal } from "../../base/cancel.js";

/** The default of `maxStreams`, for ports that do not announce theirs. */
const DEFAULT_MAX_STREAMS = 1000;

export class CallQueue {
  /** Each is a promise of the program, so the program limits their number. */
  readonly #waiting = new Set<() => void>();
  #running = 0;
  maxStreams = DEFAULT_MAX_STREAMS;

  /** Runs `call` in its turn, or as soon as `gone` is aborted. */
  async run<T>(call: () => Promise<T>, gone?: CancelSignal): Promise<T> {
    if (gone?.aborted || (this.#waiting.size === 0 && this.#hasRoom)) this.#running += 1;
    else await this.#turn(gone);
    try {
      return await call();
    } finally {
      this.#running -= 1;
      for (const begin of this.#waiting) {
        if (!this.#hasRoom) break;
        begin();
      }
    }
  }

  /** One stream is left for probes. */
  get #hasRoom(): boolean {
    return this.#running < Math.max(1, this.maxStreams - 1);
  }

  #turn(gone: CancelSignal | undefined): Promise<void> {
    return new Promise((resolve) => {
      const begin = (): void => {
        this.#waiting.delete(begin);
        gone?.removeEventListener("abort", begin);
        this.#running += 1;
        resolve();
      };
      this.#waiting.add(begin);
      gone?.addEventListener("abort", begin);
    });
  }
}

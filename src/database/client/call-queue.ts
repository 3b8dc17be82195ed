// Lets only so many calls of a client go on at a time. The others wait here in order, where they cannot have run, and
// need neither a socket nor the replica's memory.
import type { CancelSignal } from "../../base/cancel.js";

export class CallQueue {
  /** Each is a promise of the program, so the program limits their number. */
  readonly #waiting = new Set<() => void>();
  #running = 0;
  maxRunning: number;

  constructor(maxRunning: number) {
    this.maxRunning = maxRunning;
  }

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

  get #hasRoom(): boolean {
    return this.#running < this.maxRunning;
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

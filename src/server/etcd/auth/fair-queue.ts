// Runs a limited number of tasks at a time. Those that wait are in groups, which take turns.
import type { CancelSignal } from "../../../base/cancel.js";
import { Groups } from "../../../base/groups.js";

export class FairQueue {
  readonly #waiting = new Groups<() => void>();
  #free: number;
  /** How many tasks run or wait. */
  size = 0;

  constructor(atOnce: number) {
    this.#free = atOnce;
  }

  /** The signal ends only the wait. */
  async run<T>(group: string, task: () => Promise<T>, signal?: CancelSignal): Promise<T> {
    if (signal?.aborted) throw signal.reason;
    this.size += 1;
    try {
      if (this.#free > 0) this.#free -= 1;
      else await this.#turn(group, signal);
      return await task().finally(() => this.#passOn());
    } finally {
      this.size -= 1;
    }
  }

  #turn(group: string, signal: CancelSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      const onAbort = (): void => {
        this.#waiting.delete(group, start);
        reject(signal!.reason);
      };
      const start = (): void => {
        this.#waiting.delete(group, start);
        signal?.removeEventListener("abort", onAbort);
        resolve();
      };
      signal?.addEventListener("abort", onAbort);
      this.#waiting.add(group, start);
    });
  }

  #passOn(): void {
    const start = this.#waiting.nextInTurn();
    if (start === undefined) this.#free += 1;
    else start();
  }
}

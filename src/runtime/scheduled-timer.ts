// A timer for a process that has faked `node:timers` before it loaded Synod. The class of Node's scheduler still
// reaches the real ones. Clearing it costs an exception, so it is only the fallback.
import { scheduler } from "node:timers/promises";

export class ScheduledTimer {
  readonly #task: () => void;
  readonly #ms: number;
  readonly #repeats: boolean;
  #waiting = new AbortController();
  #isReferenced = true;

  constructor(task: () => void, ms: number, repeats: boolean) {
    this.#task = task;
    this.#ms = ms;
    this.#repeats = repeats;
    this.#wait();
  }

  /** Call this at once, because the wait starts over. */
  unref(): this {
    this.clear();
    this.#waiting = new AbortController();
    this.#isReferenced = false;
    this.#wait();
    return this;
  }

  clear(): void {
    this.#waiting.abort();
  }

  #wait(): void {
    const { signal } = this.#waiting;
    const real = Object.getPrototypeOf(scheduler) as typeof scheduler;
    const options = { signal, ref: this.#isReferenced };
    const isImmediate = this.#ms === 0 && this.#isReferenced;
    const waited = isImmediate ? real.yield.call(scheduler) : real.wait.call(scheduler, this.#ms, options);
    void waited.then(
      () => {
        if (signal.aborted) return;
        if (this.#repeats) this.#wait();
        this.#task();
      },
      (error: unknown) => {
        if (!signal.aborted) throw error;
      },
    );
  }
}

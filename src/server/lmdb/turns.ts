// Lets any number of writes run together, or one task alone. Rule: neither side starves, because the writes that have
// waited for a task begin before the next task.
import { assert } from "../../base/assert.js";

export class Turns {
  #running = 0;
  /** Called when the last write has ended. */
  #onIdle: () => void = () => {};
  /** Starts the writes that wait; null unless a task runs or waits. */
  #waiting: (() => void)[] | null = null;

  async together(write: () => Promise<void>): Promise<void> {
    const waiting = this.#waiting;
    if (waiting === null) this.#running += 1;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    try {
      await write();
    } finally {
      this.#running -= 1;
      if (this.#running === 0) this.#onIdle();
    }
  }

  async alone<T>(task: () => Promise<T>): Promise<T> {
    assert(this.#waiting === null, "only one task at a time");
    const waiting: (() => void)[] = [];
    this.#waiting = waiting;
    try {
      if (this.#running > 0) {
        await new Promise<void>((resolve) => {
          this.#onIdle = resolve;
        });
      }
      return await task();
    } finally {
      this.#waiting = null;
      this.#running += waiting.length;
      for (const start of waiting) start();
    }
  }
}

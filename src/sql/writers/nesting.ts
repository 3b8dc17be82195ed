// Recognizes a call of `exclusively` from within exclusive work, which would otherwise wait for its own end.
import { AsyncLocalStorage } from "node:async_hooks";

export function checkExclusiveWork(work: unknown): void {
  if (typeof work === "function") return;
  throw new TypeError(
    "exclusively needs a function as its callback: exclusively(() => migrate(db, options))",
  );
}

/** `Run` is an object that stands for one run of the work. There is one run at a time. */
export class Nesting<Run extends object> {
  readonly #within = new AsyncLocalStorage<Run>();
  #running: Run | null = null;

  /** The run from within which the caller comes, unless that has ended. */
  get outer(): Run | null {
    return this.#within.getStore() === this.#running ? this.#running : null;
  }

  async run<T>(run: Run, work: () => T | PromiseLike<T>): Promise<T> {
    this.#running = run;
    try {
      return await this.#within.run(run, work);
    } finally {
      this.#running = null;
      // On older versions of Node.js, it slows down every promise.
      this.#within.disable();
    }
  }
}

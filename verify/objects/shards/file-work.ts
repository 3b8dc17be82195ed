// Holds virtual time while Node.js works on real files, so that a seed gives the same run however fast the disk is.
import { type AsyncHook, createHook } from "node:async_hooks";
import { setImmediate } from "node:timers";
import type { PassingTime } from "../../../src/testing/passing-time.js";

/** The resources of `node:fs` that each stand for one request to the thread pool. */
const REQUESTS: ReadonlySet<string> = new Set(["FSREQCALLBACK", "FSREQPROMISE", "FILEHANDLECLOSEREQ"]);

/**
 * Follows every request of this thread until it is disposed of. It takes a hook, because the list of active resources
 * lacks the requests of `readFile` and `writeFile`.
 */
export class FileWork implements Disposable {
  /** By the async id of each request: what lets time pass again. */
  readonly #pending = new Map<number, () => void>();
  readonly #hook: AsyncHook;

  constructor(time: PassingTime) {
    this.#hook = createHook({
      trackPromises: false,
      init: (id, type) => {
        if (REQUESTS.has(type)) time.standStill(new Promise<void>((end) => this.#pending.set(id, end)));
      },
      after: (id) => {
        // Whoever has waited for this request may begin the next one some promises later.
        if (this.#pending.has(id)) setImmediate(() => this.#end(id));
      },
    }).enable();
  }

  get isIdle(): boolean {
    return this.#pending.size === 0;
  }

  #end(id: number): void {
    this.#pending.get(id)?.();
    this.#pending.delete(id);
  }

  [Symbol.dispose](): void {
    this.#hook.disable();
    // Their ends would go unnoticed, and time would stand still for ever.
    for (const id of this.#pending.keys()) this.#end(id);
  }
}

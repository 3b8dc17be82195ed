// Tells the replica that a call has ended before it was answered. It does what the replica needs of an AbortSignal at a
// tenth of the cost, which matters because every call creates one.
import type { CancelSignal } from "../../../base/cancel.js";
import { Unavailable } from "../../../library/for-products/errors.js";

export class CallSignal implements CancelSignal {
  #isAborted = false;
  /** Almost every signal has at most one listener at a time. */
  #listener: (() => void) | null = null;
  #others: (() => void)[] | null = null;

  get aborted(): boolean {
    return this.#isAborted;
  }

  get reason(): Unavailable | undefined {
    return this.#isAborted ? new Unavailable("the call ended before it was answered") : undefined;
  }

  addEventListener(_type: "abort", listener: () => void): void {
    if (this.#listener === null) this.#listener = listener;
    else this.#others = [...(this.#others ?? []), listener];
  }

  removeEventListener(_type: "abort", listener: () => void): void {
    if (this.#listener === listener) this.#listener = null;
    else if (this.#others !== null) this.#others = this.#others.filter((other) => other !== listener);
  }

  abort(): void {
    if (this.#isAborted) return;
    this.#isAborted = true;
    const listeners = [this.#listener, ...(this.#others ?? [])];
    this.#listener = null;
    this.#others = null;
    for (const listener of listeners) listener?.();
  }
}

// A change that this replica's program has asked for while it leads, until its outcome is known. There is one at a
// time.
import { OutcomeUnknown } from "../calls/errors.js";
import type { Clock } from "../ports.js";

export interface PendingChangeOptions {
  readonly clock: Clock;
  readonly timeoutMs: number;
  /** What to tell the caller if the outcome stays unknown. */
  readonly advice: string;
}

export class PendingChange<Details> {
  readonly #options: PendingChangeOptions;
  /** Null if nothing is pending. */
  details: Details | null;
  #timer: unknown;
  #settle: (error: Error | null) => void;

  constructor(options: PendingChangeOptions) {
    this.#options = options;
    this.details = null;
    this.#timer = null;
    this.#settle = () => {};
  }

  /** Settles with `end`. Rejects with `OutcomeUnknown` if that takes too long. */
  begin(details: Details): Promise<void> {
    const { clock, timeoutMs } = this.#options;
    this.details = details;
    this.#timer = clock.at(clock.now() + timeoutMs, () => this.lost());
    return new Promise((resolve, reject) => {
      this.#settle = (error) => (error === null ? resolve() : reject(error));
    });
  }

  /** `error`: null if the change has taken effect. Does nothing if no change is pending. */
  end(error: Error | null): void {
    if (this.details === null) return;
    this.details = null;
    this.#options.clock.cancel(this.#timer);
    this.#settle(error);
  }

  /** This replica does not lead any more, or stops. */
  lost(): void {
    this.end(new OutcomeUnknown(this.#options.advice));
  }
}

// Schedules the reads that may take long. Together they get a fixed slice of each turn of the event loop, so that
// heartbeats, commands and single-key reads are never delayed by more. Rules: short reads go before long ones;
// only a few long reads run at a time, and the others hold no memory; a cancelled read stops at once.
import type { CancelSignal } from "../../../base/cancel.js";
import { STORE_SIZES, type StoreSizes } from "../sizes.js";

/** What a read may still spend before it has to pause. One unit is the time to step over a key, about 0.1 us. */
export interface Budget {
  left: number;
}

/** Long reads that run at the same time and share a slice. */
const LONG_AT_ONCE = 8;

/** Starts a read from the beginning. It yields whenever the budget is spent. */
type Begin<T> = (budget: Budget) => Iterator<unknown, T>;

interface Waiting {
  readonly begin: Begin<unknown>;
  /** Null: not started, or to be started again. */
  steps: Iterator<unknown> | null;
  readonly resolve: (answer: unknown) => void;
  readonly reject: (error: unknown) => void;
}

export class ReadScheduler {
  readonly #yieldToLoop: () => Promise<void>;
  readonly #sizes: StoreSizes;
  readonly #budget: Budget = { left: 0 };
  readonly #untried = new Set<Waiting>();
  /** In order of arrival; only the first `LONG_AT_ONCE` have started. */
  readonly #long = new Set<Waiting>();
  #isScheduled = false;

  /** `yieldToLoop` resolves once other pending work has had a chance to run. */
  constructor(yieldToLoop: () => Promise<void>, sizes = STORE_SIZES) {
    this.#sizes = sizes;
    this.#yieldToLoop = yieldToLoop;
  }

  /**
   * Rejects with the signal's reason, or what the read throws. A read that `isLong` queues with the long ones at once,
   * and is never started again.
   */
  run<T>(begin: Begin<T>, signal: CancelSignal | undefined, isLong = false): Promise<T> {
    return new Promise<unknown>((resolve, reject) => {
      const onAbort = () => this.#fail(waiting, signal!.reason);
      const settled =
        <V>(settle: (value: V) => void) =>
        (value: V) => {
          signal?.removeEventListener("abort", onAbort);
          settle(value);
        };
      const waiting: Waiting = { begin, steps: null, resolve: settled(resolve), reject: settled(reject) };
      (isLong ? this.#long : this.#untried).add(waiting);
      this.#schedule();
      if (signal?.aborted) onAbort();
      else signal?.addEventListener("abort", onAbort);
    }) as Promise<T>;
  }

  /** Ends all reads with this error. */
  stop(error: Error): void {
    for (const waiting of [...this.#untried, ...this.#long]) this.#fail(waiting, error);
  }

  #schedule(): void {
    if (this.#isScheduled || this.#untried.size + this.#long.size === 0) return;
    this.#isScheduled = true;
    void this.#yieldToLoop().then(() => {
      this.#isScheduled = false;
      this.#tryNew();
      this.#goOn();
      this.#schedule();
    });
  }

  #tryNew(): void {
    let left = this.#sizes.readBudget;
    for (const waiting of this.#untried) {
      if (left <= 0) return;
      left -= this.#step(waiting, this.#sizes.shortReadBudget);
      if (!this.#untried.delete(waiting)) continue;
      if (this.#long.size >= LONG_AT_ONCE) end(waiting);
      this.#long.add(waiting);
    }
  }

  #goOn(): void {
    let turns = Math.min(this.#long.size, LONG_AT_ONCE);
    const share = this.#sizes.readBudget / turns;
    for (const waiting of this.#long) {
      if (turns === 0) return;
      turns -= 1;
      this.#step(waiting, share);
    }
  }

  /** Returns what it has spent. */
  #step(waiting: Waiting, units: number): number {
    const budget = this.#budget;
    budget.left = units;
    try {
      waiting.steps ??= waiting.begin(budget);
      const { done, value } = waiting.steps.next();
      if (done) {
        this.#forget(waiting);
        waiting.resolve(value);
      }
    } catch (error) {
      this.#fail(waiting, error);
    }
    return units - budget.left;
  }

  #fail(waiting: Waiting, error: unknown): void {
    this.#forget(waiting);
    end(waiting);
    waiting.reject(error);
  }

  #forget(waiting: Waiting): void {
    this.#untried.delete(waiting);
    this.#long.delete(waiting);
  }
}

/** Frees what has been read so far. */
function end(waiting: Waiting): void {
  waiting.steps?.return?.();
  waiting.steps = null;
}

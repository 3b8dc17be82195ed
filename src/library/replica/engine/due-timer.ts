// One timer for all parts of a replica. It is set to the earliest of their deadlines.
import type { Clock } from "../ports.js";

const NEVER = Number.POSITIVE_INFINITY;

/** A part of a replica that has something to do at a certain time. */
export interface Timed {
  /** Infinity if there is nothing to do. */
  readonly deadline: number;
  /** Called when the deadline of any part has come, which may be before this one's. */
  elapse(now: number): void;
}

export class DueTimer {
  readonly #clock: Clock;
  readonly #parts: Timed[];
  /** Infinity if the timer is not set. */
  private at = NEVER;
  private handle: unknown = null;
  #isStopped = false;
  /** Created only once, because the timer is set after every turn. */
  readonly #onDue: () => void;

  constructor(clock: Clock, parts: readonly Timed[]) {
    this.#clock = clock;
    this.#parts = [...parts];
    this.#onDue = () => {
      this.at = NEVER;
      const now = this.#clock.now();
      for (const part of this.#parts) part.elapse(now);
      this.rearm();
    };
  }

  add(part: Timed): void {
    this.#parts.push(part);
    this.rearm();
  }

  /** Call this when a deadline may have become earlier. */
  rearm(): void {
    let at = NEVER;
    for (let i = 0; i < this.#parts.length; i += 1) at = Math.min(at, this.#parts[i]!.deadline);
    if (this.#isStopped || at >= this.at) return;
    this.#cancel();
    this.at = at;
    this.handle = this.#clock.at(at, this.#onDue);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  #cancel(): void {
    if (this.at !== NEVER) this.#clock.cancel(this.handle);
    this.at = NEVER;
  }
}

// How many commands a sender has in flight. Rule: it backs off while the replica is overloaded, as TCP does when
// packets are lost, and repeats the commands that were rejected, because they were not executed.
import { Overloaded } from "../replica/calls/errors.js";
import type { Clock } from "../replica/ports.js";

/** Few at first, because commands may be large. */
const FIRST = 16;
/** More would not be faster. */
const MOST = 1000;
/** How long to wait when the replica is overloaded by others. */
const PAUSE_MS = 50;

export class Pace {
  readonly #clock: Pick<Clock, "now" | "at">;
  /** Grows by 1 with each command, and once the replica was overloaded, by 1 with each round of commands. */
  #limit: number;
  #wasOverloaded = false;
  #inFlight = 0;
  /** Each starts a command that was rejected again. */
  readonly #rejected: (() => void)[] = [];

  constructor(clock: Pick<Clock, "now" | "at">) {
    this.#clock = clock;
    this.#limit = FIRST;
  }

  /** How many commands may be in flight. */
  get limit(): number {
    return Math.floor(this.#limit);
  }

  /** Calls `propose` until the replica is not overloaded, or `isOver`. */
  async run<Result>(propose: () => Promise<Result>, isOver: () => boolean): Promise<Result> {
    this.#inFlight += 1;
    try {
      for (;;) {
        try {
          const result = await propose();
          this.#limit = Math.min(MOST, this.#limit + (this.#wasOverloaded ? 1 / this.#limit : 1));
          return result;
        } catch (error) {
          if (!(error instanceof Overloaded) || isOver()) throw error;
          await this.#backOff();
          if (isOver()) throw error;
        }
      }
    } finally {
      this.#inFlight -= 1;
      this.#repeat();
    }
  }

  /** Resolves when a command that was rejected may be repeated. */
  #backOff(): Promise<void> {
    this.#wasOverloaded = true;
    this.#limit = Math.max(1, Math.min(this.#limit, this.#inFlight / 2));
    this.#inFlight -= 1;
    // Otherwise the end of another command makes room.
    if (this.#inFlight === 0) this.#clock.at(this.#clock.now() + PAUSE_MS, () => this.#repeat());
    return new Promise((resolve) => this.#rejected.push(resolve));
  }

  #repeat(): void {
    while (this.#rejected.length > 0 && this.#inFlight < this.limit) {
      this.#inFlight += 1;
      this.#rejected.shift()!();
    }
  }
}

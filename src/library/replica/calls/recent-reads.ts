// Decides whether a read with `maxAgeMs` can be answered from the state here. Past half that age, the replica catches
// up in the background, so that frequent readers never wait.
import type { Slot } from "../../../paxos/terms/ballot.js";
import type { ReadOptions } from "./call-options.js";
import type { Reads } from "./reads.js";

type Ages = Pick<Reads<never, unknown>, "ageOf" | "catchUp">;

export class RecentReads {
  readonly #reads: Ages;
  #isRefreshing = false;

  constructor(reads: Ages) {
    this.#reads = reads;
  }

  /** `appliedUpTo`: undefined if the state must not be read. Throws a `TypeError` if the options are invalid. */
  isRecent({ maxAgeMs, local }: ReadOptions, appliedUpTo: Slot | undefined, now: number): boolean {
    if (typeof maxAgeMs !== "number" || !(maxAgeMs >= 0)) {
      const shown = typeof maxAgeMs === "number" ? maxAgeMs : JSON.stringify(maxAgeMs);
      throw new TypeError(`maxAgeMs must be a number of milliseconds, 0 or more, not ${shown}`);
    }
    if (local === true) throw new TypeError("give either local or maxAgeMs, not both");
    if (appliedUpTo === undefined) return false;
    const age = this.#reads.ageOf(appliedUpTo, now);
    if (age >= maxAgeMs) return false;
    if (age > maxAgeMs / 2 && !this.#isRefreshing) {
      this.#isRefreshing = true;
      // If it fails, the state gets too old, and the next reader is told why.
      const ended = () => {
        this.#isRefreshing = false;
      };
      this.#reads.catchUp(now).then(ended, ended);
    }
    return true;
  }
}

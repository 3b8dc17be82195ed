// When this replica has executed which slots. Rule: the time of a slot may be too late, but is never too early.

import { assert } from "../../../base/assert.js";
import type { Slot } from "../../../paxos/terms/ballot.js";

const MOST_MARKS = 100_000;

/** A place in a cluster's history. Two logs with the same position have the same values up to it. */
export interface LogPosition {
  readonly slot: Slot;
  /** The running checksum of all values up to `slot`, as `History` has it. */
  readonly sum: number;
}

export interface Mark extends LogPosition {
  /** All slots up to this one had been executed by this time, in milliseconds since 1970. */
  readonly time: number;
}

export class Timeline {
  /** In the order of their slots. */
  #marks: Mark[] = [];

  get last(): Mark | undefined {
    return this.#marks.at(-1);
  }

  add(mark: Mark): void {
    assert(mark.slot > (this.last?.slot ?? 0), "marks come in the order of their slots");
    if (this.#marks.push(mark) > MOST_MARKS) this.#thinOut();
  }

  /** The first mark at or after `slot`; undefined if that has not been executed. */
  atOrAfter(slot: Slot): Mark | undefined {
    return this.#marks[this.#countBefore(slot)];
  }

  forgetBefore(slot: Slot): void {
    this.#marks.splice(0, Math.min(this.#countBefore(slot), this.#marks.length - 1));
  }

  #countBefore(slot: Slot): number {
    let low = 0;
    for (let high = this.#marks.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#marks[middle]!.slot < slot) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** While nothing is archived, the times get coarser instead of filling the memory. */
  #thinOut(): void {
    for (let stepMs = 1; this.#marks.length > MOST_MARKS / 2; stepMs *= 2) {
      this.#marks = this.#marks.filter(({ time }, i, all) => {
        const next = all[i + 1];
        return next === undefined || Math.floor(time / stepMs) !== Math.floor(next.time / stepMs);
      });
    }
  }
}

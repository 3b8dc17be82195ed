// Who votes on which slot (18), as the ghost knows it: from the values that are chosen, for the whole run. It counts by
// itself, because an observer that shares code with what it observes would share its bugs.
import type { Slot } from "../../../src/paxos/terms/ballot.js";
import type { Membership, Memberships, Period } from "../../../src/paxos/terms/membership.js";
import { changeIn } from "../../../src/paxos/terms/membership-change.js";
import type { Value } from "../../../src/paxos/terms/value.js";

export class GhostMemberships {
  readonly alpha: number;
  readonly #periods: Period[];

  constructor({ first, firstFrom, alpha }: Memberships) {
    this.alpha = alpha;
    this.#periods = [{ from: firstFrom, membership: first }];
  }

  /** To be called for each chosen value, in slot order. Returns whether it has changed the membership. */
  chosen(slot: Slot, value: Value): boolean {
    const change = changeIn(value);
    const newest = this.#periods.at(-1)!;
    if (change === null || change.replaces !== newest.from || slot < newest.from) return false;
    this.#periods.push({ from: slot + this.alpha, membership: change.membership });
    return true;
  }

  /** Everything that is chosen up to `alpha` slots before must have been told. */
  of(slot: Slot): Membership {
    return this.periodOf(slot).membership;
  }

  periodOf(slot: Slot): Period {
    for (let at = this.#periods.length - 1; at > 0; at -= 1) {
      if (this.#periods[at]!.from <= slot) return this.#periods[at]!;
    }
    return this.#periods[0]!;
  }

  /** Those that vote on `slot` or on any later one. */
  since(slot: Slot): readonly Membership[] {
    const first = this.#periods.indexOf(this.periodOf(slot));
    return this.#periods.slice(first).map(({ membership }) => membership);
  }

  get newest(): Period {
    return this.#periods.at(-1)!;
  }

  /** How often the membership has changed. */
  get changes(): number {
    return this.#periods.length - 1;
  }
}

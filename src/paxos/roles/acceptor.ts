// The acceptor. It keeps one promise for all slots, and its latest vote in each slot that is not yet known to be
// chosen. It never lowers its promise and never hides a vote (A1-A4). Source: Lamport, "Paxos Made Simple", section
// 2.2.

import { type Ballot, LAST_SLOT, type Slot } from "../terms/ballot.js";
import type { Accepted, Faulty, PromiseMessage } from "../terms/message.js";
import { CORE_SIZES } from "../terms/sizes.js";
import type { Value } from "../terms/value.js";
import { mayAccept, mayPromise } from "./acceptor-rules.js";

export class Acceptor {
  /** Every `prepare` and `accept` with a lower ballot is rejected. Never decreases, not even across restarts. */
  promised: Ballot;
  /** The promise found at startup. Votes hidden by a damaged record cannot have a higher ballot than this (A3, A6). */
  readonly foundPromise: Ballot;
  /** Votes in slots above `chosenUpTo`. Below that the outcome is known, so they are dropped. */
  votes = new Map<Slot, Accepted>();
  /**
   * Slots whose records are unreadable, so we cannot say whether this replica voted there (A4). Disjoint, ascending.
   */
  faulty: Faulty[];

  constructor(
    promised: Ballot,
    accepted: readonly Accepted[],
    faulty: readonly Faulty[],
    foundPromise: Ballot = promised,
  ) {
    this.promised = promised;
    this.foundPromise = foundPromise;
    for (const vote of accepted) this.votes.set(vote.slot, vote);
    this.faulty = [...faulty];
  }

  /** A1. Returns true if the answer is a promise. If `promised` has changed, the caller makes it durable first. */
  prepare(ballot: Ballot): boolean {
    const verdict = mayPromise(this.promised, ballot);
    if (verdict === "promise") this.promised = ballot;
    return verdict !== "reject";
  }

  /** A2 and A3: whether this replica accepts values at `ballot`. Accepting is also a promise. */
  admits(ballot: Ballot): boolean {
    if (!mayAccept(this.promised, ballot)) return false;
    this.promised = ballot;
    return true;
  }

  /** Votes in a slot that is not known to be chosen. Returns true if the vote is new and so must be written to disk. */
  vote(slot: Slot, ballot: Ballot, value: Value): boolean {
    const before = this.votes.get(slot);
    if (before !== undefined && before.ballot === ballot && !this.isFaulty(slot)) return false;
    this.votes.set(slot, { slot, ballot, value });
    this.heal(slot);
    return true;
  }

  /** Forgets the vote in `slot`, which is known to be chosen and included in `chosenUpTo`. */
  settle(slot: Slot): void {
    this.votes.delete(slot);
    if (this.faulty.length > 0) this.heal(slot);
  }

  /** Forgets all slots up to `upTo`, which are known to be chosen. */
  settleUpTo(upTo: Slot): void {
    for (const slot of this.votes.keys()) if (slot <= upTo) this.votes.delete(slot);
    const left: Faulty[] = [];
    for (const { from, to, ballot } of this.faulty) {
      if (to > upTo) left.push({ from: Math.max(from, upTo + 1), to, ballot });
    }
    this.faulty = left;
  }

  /** A faulty slot is repaired by its chosen value or by a new vote (A4). */
  heal(slot: Slot): void {
    for (let i = 0; i < this.faulty.length; i += 1) {
      const range = this.faulty[i]!;
      if (slot < range.from || slot > range.to) continue;
      const rest: Faulty[] = [];
      if (range.from < slot) rest.push({ from: range.from, to: slot - 1, ballot: range.ballot });
      if (slot < range.to) rest.push({ from: slot + 1, to: range.to, ballot: range.ballot });
      this.faulty.splice(i, 1, ...rest);
      return;
    }
  }

  /** True if damage may hide votes even in unused slots. Then no promise of this replica covers those slots. */
  get isFreeFaulty(): boolean {
    return this.isFaulty(LAST_SLOT);
  }

  /** A8: votes that damage may hide in slots above `above` no longer matter. */
  voidAbove(above: Slot): void {
    const left: Faulty[] = [];
    for (const { from, to, ballot } of this.faulty) {
      if (from <= above) left.push({ from, to: Math.min(to, above), ballot });
    }
    this.faulty = left;
  }

  /**
   * The promise for `ballot`, split into parts of limited size. Each part names the slots it covers, so a proposer may
   * combine parts from different transmissions (F8). Slots up to `chosenUpTo` are left out (S9). `above` holds the
   * values known to be chosen above the first gap.
   */
  promiseParts(
    ballot: Ballot,
    fromSlot: Slot,
    chosenUpTo: Slot,
    compactedUpTo: Slot,
    above: ReadonlyMap<Slot, Value> = new Map(),
    sizes = CORE_SIZES,
  ): PromiseMessage[] {
    const first = Math.max(fromSlot, chosenUpTo + 1);
    const votes = [...this.votes.values()].filter((vote) => !this.isFaulty(vote.slot));
    // We may know that a slot is chosen and no longer have our vote: damage hid it, and then a learned value repaired
    // the slot, or the log listed it as chosen after a gap. Leaving the slot out would claim that we never accepted
    // anything there (A4). Reporting the chosen value at this ballot is safe, since no other value can be proposed at
    // it.
    for (const [slot, value] of above) if (!this.votes.has(slot)) votes.push({ slot, ballot, value });
    const told = votes.filter(({ slot }) => slot >= first).sort((a, b) => a.slot - b.slot);
    const parts: PromiseMessage[] = [];
    let from = fromSlot;
    let accepted: Accepted[] = [];
    let bytes = 0;
    const part = (to: Slot): void => {
      const faulty: Faulty[] = [];
      for (const range of this.faulty) {
        if (range.to < Math.max(from, first) || range.from > to) continue;
        faulty.push({
          from: Math.max(range.from, from, first),
          to: Math.min(range.to, to),
          ballot: range.ballot,
        });
      }
      parts.push({ kind: "promise", ballot, from, to, accepted, faulty, chosenUpTo, compactedUpTo });
      from = to + 1;
      accepted = [];
      bytes = 0;
    };
    for (const vote of told) {
      if (bytes > 0 && bytes + vote.value.length > sizes.promiseBytes) part(vote.slot - 1);
      accepted.push(vote);
      bytes += vote.value.length;
    }
    part(LAST_SLOT);
    return parts;
  }

  isFaulty(slot: Slot): boolean {
    for (const range of this.faulty) if (slot >= range.from && slot <= range.to) return true;
    return false;
  }

  copy(): Acceptor {
    return new Acceptor(this.promised, [...this.votes.values()], this.faulty, this.foundPromise);
  }
}

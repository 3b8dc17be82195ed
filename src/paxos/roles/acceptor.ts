// The acceptor. It keeps one promise for all slots, and its latest vote in each slot that is not known to be chosen.
// Paxos is safe because an acceptor never lowers its promise and never hides a vote (A1 to A4). Source: Lamport, "Paxos
// Made Simple", section 2.2.

import { type Ballot, LAST_SLOT, type Slot } from "../terms/ballot.js";
import type { Accepted, Faulty, PromiseMessage } from "../terms/message.js";
import { CORE_SIZES } from "../terms/sizes.js";
import type { Value } from "../terms/value.js";
import { mayAccept, mayPromise } from "./acceptor-rules.js";

export class Acceptor {
  /** Every `prepare` and `accept` with a lower ballot is rejected. It never decreases, not even across restarts. */
  promised: Ballot;
  /** The latest vote in each slot above `chosenUpTo`. No vote has a higher ballot than `promised`. */
  votes = new Map<Slot, Accepted>();
  /** The total length of the values in `votes`. */
  voteBytes = 0;
  /** No vote has a higher slot. */
  lastVoteSlot: Slot = 0;

  // For damaged logs (extensions/damage). `faulty` is normally empty.

  /** Ranges of slots whose records are unreadable, so that a vote there may be lost (A4). Disjoint and ascending. */
  faulty: Faulty[];
  /** The promise found at startup. No lost vote has a higher ballot, because a vote is also a promise (A3, A6). */
  readonly foundPromise: Ballot;

  constructor(
    promised: Ballot,
    accepted: readonly Accepted[],
    faulty: readonly Faulty[],
    foundPromise: Ballot = promised,
  ) {
    this.promised = promised;
    this.foundPromise = foundPromise;
    for (const vote of accepted) this.#keep(vote);
    this.faulty = [...faulty];
  }

  /** Promises `ballot` if it may, and returns whether it did. The caller saves a new promise before it answers (A1). */
  prepare(ballot: Ballot): boolean {
    const verdict = mayPromise(this.promised, ballot);
    if (verdict === "promise") this.promised = ballot;
    return verdict !== "reject";
  }

  /**
   * Returns whether this acceptor may vote at `ballot`. If so, it also promises `ballot`. Without that promise, a late
   * `accept` at a lower ballot could replace its vote (A2, A3).
   */
  admits(ballot: Ballot): boolean {
    if (!mayAccept(this.promised, ballot)) return false;
    this.promised = ballot;
    return true;
  }

  /** Votes in a slot that is not known to be chosen. Returns true if the vote is new and so must be written to disk. */
  vote(slot: Slot, ballot: Ballot, value: Value): boolean {
    const before = this.votes.get(slot);
    if (before !== undefined && before.ballot === ballot && !this.isFaulty(slot)) return false;
    this.#keep({ slot, ballot, value });
    this.heal(slot);
    return true;
  }

  #keep(vote: Accepted): void {
    this.voteBytes += vote.value.length - (this.votes.get(vote.slot)?.value.length ?? 0);
    this.lastVoteSlot = Math.max(this.lastVoteSlot, vote.slot);
    this.votes.set(vote.slot, vote);
  }

  #forget(slot: Slot): void {
    this.voteBytes -= this.votes.get(slot)?.value.length ?? 0;
    this.votes.delete(slot);
  }

  /** Forgets the vote in `slot`, because `chosenUpTo` has reached that slot. */
  settle(slot: Slot): void {
    this.#forget(slot);
    if (this.faulty.length > 0) this.heal(slot);
  }

  /** Forgets all slots up to `upTo`, because `chosenUpTo` has jumped there with a snapshot. */
  settleUpTo(upTo: Slot): void {
    for (const slot of this.votes.keys()) if (slot <= upTo) this.#forget(slot);
    const left: Faulty[] = [];
    for (const { from, to, ballot } of this.faulty) {
      if (to > upTo) left.push({ from: Math.max(from, upTo + 1), to, ballot });
    }
    this.faulty = left;
  }

  /**
   * The promise for `ballot`, with this acceptor's votes from `fromSlot` on. It leaves out the slots up to
   * `chosenUpTo`, and says instead that they are chosen, which keeps it short (S9). `above` has the values known to be
   * chosen in later slots.
   *
   * A long promise is split into parts. Each part names its range of slots, and the last range ends at `LAST_SLOT`. So
   * the candidate can tell a slot without a vote from a slot in a part that it has not received (F8).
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
    const parts: PromiseMessage[] = [];
    let from = fromSlot;
    let accepted: Accepted[] = [];
    let bytes = 0;
    const endPart = (to: Slot): void => {
      const faulty = rangesWithin(this.faulty, Math.max(from, first), to);
      parts.push({ kind: "promise", ballot, from, to, accepted, faulty, chosenUpTo, compactedUpTo });
      from = to + 1;
      accepted = [];
      bytes = 0;
    };
    for (const vote of votesToReport(this, ballot, first, above)) {
      if (bytes > 0 && bytes + vote.value.length > sizes.promiseBytes) endPart(vote.slot - 1);
      accepted.push(vote);
      bytes += vote.value.length;
    }
    endPart(LAST_SLOT);
    return parts;
  }

  copy(): Acceptor {
    return new Acceptor(this.promised, [...this.votes.values()], this.faulty, this.foundPromise);
  }

  // The rest of this class is for damaged logs (extensions/damage). It stands here because safety depends on it: a
  // promise must never report a lost vote as no vote (A4).

  isFaulty(slot: Slot): boolean {
    for (const range of this.faulty) if (slot >= range.from && slot <= range.to) return true;
    return false;
  }

  /** Whether the log has lost its tail. Then any unused slot may have had a vote, and no promise covers those slots. */
  get isFreeFaulty(): boolean {
    return this.isFaulty(LAST_SLOT);
  }

  /** Repairs a faulty slot. The caller has its chosen value or a new vote. Either one replaces the lost vote (A4). */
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

  /**
   * A leader has shown that lost votes in the slots above `above` do not matter, so those slots are sound again (A8).
   */
  voidAbove(above: Slot): void {
    const left: Faulty[] = [];
    for (const { from, to, ballot } of this.faulty) {
      if (from <= above) left.push({ from, to: Math.min(to, above), ballot });
    }
    this.faulty = left;
  }
}

/** The readable votes from slot `first` on, in slot order. */
function votesToReport(
  acceptor: Acceptor,
  ballot: Ballot,
  first: Slot,
  chosen: ReadonlyMap<Slot, Value>,
): Accepted[] {
  const votes = [...acceptor.votes.values()].filter((vote) => !acceptor.isFaulty(vote.slot));
  // A replica may know that a slot is chosen and no longer have its vote: the vote was lost and the chosen value has
  // repaired the slot, or the log listed the slot as chosen after a gap. To leave the slot out would claim that it has
  // never voted there (A4). So it reports the chosen value as a vote at the promised ballot. That is safe, because it
  // is always safe to propose the chosen value.
  for (const [slot, value] of chosen) if (!acceptor.votes.has(slot)) votes.push({ slot, ballot, value });
  return votes.filter(({ slot }) => slot >= first).sort((a, b) => a.slot - b.slot);
}

/** The parts of `ranges` that lie between the slots `from` and `to`. */
function rangesWithin(ranges: readonly Faulty[], from: Slot, to: Slot): Faulty[] {
  const within: Faulty[] = [];
  for (const range of ranges) {
    if (range.to < from || range.from > to) continue;
    within.push({ from: Math.max(range.from, from), to: Math.min(range.to, to), ballot: range.ballot });
  }
  return within;
}

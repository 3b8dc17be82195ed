// Catching up on chosen values (L4): whom to ask, when, and what to answer. Answers contain only values known to be
// chosen, a chunk at a time. Values that are no longer in memory are read from the log on disk.
import type { ReplicaId, Slot } from "../terms/ballot.js";
import type { ChosenEntry } from "../terms/message.js";
import type { CoreSizes } from "../terms/sizes.js";
import type { Learner } from "./learner.js";

/** How often the wait for an answer may double. */
const MOST_DOUBLINGS = 4;

export class CatchUp {
  /** According to `source`, all slots up to this one are chosen. */
  heardUpTo: Slot = 0;
  source: ReplicaId = 0;
  /** Who was asked last; 0 if nobody was since we last made progress. */
  askedLast: ReplicaId = 0;
  /** When to ask, if this replica is still behind. Infinity: nothing is missing. */
  askAt = Number.POSITIVE_INFINITY;
  /** Requests sent since the last answer of any kind. A long answer may still be arriving, so each wait is longer. */
  repeats = 0;

  /** `source` knows that all slots up to `upTo` are chosen. If some are still missing here at `askAt`, ask for them. */
  hear(source: ReplicaId, upTo: Slot, chosenUpTo: Slot, askAt: number): void {
    if (upTo <= chosenUpTo) return;
    if (upTo > this.heardUpTo || this.source === 0) {
      this.heardUpTo = Math.max(upTo, this.heardUpTo);
      this.source = source;
    }
    if (this.repeats === 0) this.askAt = Math.min(this.askAt, askAt);
  }

  /** A request was sent. Wait `ms` for the answer, and twice as long for each one in a row that is not answered. */
  asked(now: number, ms: number): void {
    this.askAt = now + ms * 2 ** Math.min(this.repeats, MOST_DOUBLINGS);
    this.repeats += 1;
  }

  /**
   * An answer came, or a connection was made, in which case the last request may have been lost with the old
   * connection.
   */
  askSoon(askAt: number): void {
    this.repeats = 0;
    this.askAt = Math.min(this.askAt, askAt);
  }

  /** The requests so far were never sent: the next one goes to the source, at once. */
  startOver(now: number): void {
    this.askedLast = 0;
    this.askSoon(now);
  }

  isBehind(chosenUpTo: Slot): boolean {
    return chosenUpTo < this.heardUpTo;
  }

  /**
   * Which replica to ask; 0 if none is connected. The source comes first. It may have crashed and forgotten what it
   * knew, so further requests go to all replicas in turn, even if the source changes meanwhile.
   */
  choose(linked: ReadonlySet<ReplicaId>): ReplicaId {
    const peers = [...linked].sort((a, b) => a - b);
    if (peers.length === 0) return 0;
    const { source, askedLast } = this;
    this.askedLast =
      peers.find((peer) => (askedLast === 0 ? peer === source : peer > askedLast)) ?? peers[0]!;
    return this.askedLast;
  }

  /** Called when `chosenUpTo` has grown. Perhaps nothing is missing any more. */
  settle(chosenUpTo: Slot): void {
    this.askedLast = 0;
    this.repeats = 0;
    if (!this.isBehind(chosenUpTo)) this.askAt = Number.POSITIVE_INFINITY;
  }

  copy(): CatchUp {
    return Object.assign(new CatchUp(), this);
  }
}

/** The chosen values from `fromSlot` on that are still in memory, at most one chunk. */
export function recentEntries(learner: Learner, fromSlot: Slot, sizes: CoreSizes): ChosenEntry[] {
  const entries: ChosenEntry[] = [];
  let bytes = 0;
  for (let slot = fromSlot; slot <= learner.chosenUpTo && entries.length < sizes.catchUpEntries; slot += 1) {
    const value = learner.recent.get(slot);
    if (value === undefined || (bytes > 0 && bytes + value.length > sizes.catchUpBytes)) break;
    entries.push({ slot, value });
    bytes += value.length;
  }
  return entries;
}

// Catching up. A replica that has missed an `accept`, or was down, hears that slots are chosen whose values it lacks.
// This class decides whom it asks for them, and when (L4).
import type { ReplicaId, Slot } from "../terms/ballot.js";
import type { ChosenEntry } from "../terms/message.js";
import type { CoreSizes } from "../terms/sizes.js";
import type { Learner } from "./learner.js";

/** How often the wait for an answer may double. */
const MAX_DOUBLINGS = 4;

export class CatchUp {
  /** The highest slot up to which another replica has said that everything is chosen. It never decreases. */
  heardUpTo: Slot = 0;
  /** The replica that has said so, and is asked first; 0 if there was none. */
  source: ReplicaId = 0;
  /** The replica that was asked last; 0 if none was asked since `chosenUpTo` last grew. */
  askedLast: ReplicaId = 0;
  /** When to ask, if this replica is still behind by then; Infinity if no request is planned. */
  askAt = Number.POSITIVE_INFINITY;
  /** How many requests in a row were not answered. A long answer may still be arriving, so each wait is longer. */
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

  /** A request was sent. The wait for its answer is `ms`, and doubles with each request that is not answered. */
  asked(now: number, ms: number): void {
    this.askAt = now + ms * 2 ** Math.min(this.repeats, MAX_DOUBLINGS);
    this.repeats += 1;
  }

  /** The last request needs no more waiting: a snapshot was offered, or a new connection may have lost the request. */
  askSoon(askAt: number): void {
    this.repeats = 0;
    this.askAt = Math.min(this.askAt, askAt);
  }

  /** The program has held back all requests so far, so the next request goes to the source, at once. */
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

  /** `chosenUpTo` has grown, so the requests start over. None is needed if nothing is missing any more. */
  settle(chosenUpTo: Slot): void {
    this.askedLast = 0;
    this.repeats = 0;
    if (!this.isBehind(chosenUpTo)) this.askAt = Number.POSITIVE_INFINITY;
  }

  copy(): CatchUp {
    return Object.assign(new CatchUp(), this);
  }
}

/** An answer to a request: the chosen values from `fromSlot` on that are in memory, up to a limited size. */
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

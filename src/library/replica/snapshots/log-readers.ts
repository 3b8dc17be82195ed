// Knows which part of the log other replicas have yet to fetch. If that part were compacted, they would have to copy
// the whole state, and behind a thin link they might never catch up (L6).
import type { ReplicaId, Slot } from "../../../paxos/terms/ballot.js";
import type { LogPosition } from "../../../paxos/terms/health.js";

/** A replica that has made no progress for so long is not waited for. */
export const MAX_READER_PAUSE_MS = 60_000;

interface Reader {
  readonly neededAfter: Slot;
  /** When it was last seen to make progress. */
  readonly since: number;
}

export class LogReaders {
  /** The replicas that lack slots which could be compacted. They stay here while they reconnect. */
  readonly #readers = new Map<ReplicaId, Reader>();

  /**
   * The slot after which the log must be kept; Infinity if no replica needs it. `positions` are those of the connected
   * replicas. The log begins after `compactedUpTo`, and would otherwise be compacted up to `compactable`.
   */
  neededAfter(positions: readonly LogPosition[], compactedUpTo: Slot, compactable: Slot, now: number): Slot {
    for (const { id, neededAfter, isCopying } of positions) {
      // While a copy pauses, its replica reports the old position of its disk, which is no progress.
      const hasMoved = isCopying || neededAfter > (this.#readers.get(id)?.neededAfter ?? -1);
      if (neededAfter >= compactable && !isCopying) this.#readers.delete(id);
      else if (hasMoved) this.#readers.set(id, { neededAfter, since: now });
    }
    let lowest = Number.POSITIVE_INFINITY;
    for (const { neededAfter, since } of this.#readers.values()) {
      // A replica that lacks compacted slots needs a snapshot anyway.
      if (neededAfter >= compactedUpTo && now < since + MAX_READER_PAUSE_MS)
        lowest = Math.min(lowest, neededAfter);
    }
    return lowest;
  }
}

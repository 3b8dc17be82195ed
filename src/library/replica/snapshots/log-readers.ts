// Knows which part of the log other replicas have yet to fetch. If that part were compacted, they would have to copy
// the whole state, and behind a thin link they might never catch up (L6).
import type { ReplicaId, Slot } from "../../../paxos/terms/ballot.js";
import type { SyncedPosition } from "../../../paxos/terms/health.js";

/** A replica that has made no progress for so long is not waited for. */
export const MAX_READER_PAUSE_MS = 60_000;

interface Reader {
  readonly syncedUpTo: Slot;
  /** Since when the log has been held for it at that slot. */
  readonly since: number;
}

export class LogReaders {
  /** The replicas that lack slots which could be compacted. They stay here while they reconnect. */
  readonly #readers = new Map<ReplicaId, Reader>();

  /**
   * The slot after which the log must be kept; Infinity if no replica needs it. `positions` are those of the connected
   * replicas. The log begins after `compactedUpTo`, and would otherwise be compacted up to `compactable`.
   */
  neededAfter(
    positions: readonly SyncedPosition[],
    compactedUpTo: Slot,
    compactable: Slot,
    now: number,
  ): Slot {
    for (const { id, syncedUpTo } of positions) {
      if (syncedUpTo >= compactable) this.#readers.delete(id);
      else if (this.#readers.get(id)?.syncedUpTo !== syncedUpTo)
        this.#readers.set(id, { syncedUpTo, since: now });
    }
    let lowest = Number.POSITIVE_INFINITY;
    for (const { syncedUpTo, since } of this.#readers.values()) {
      // A replica that lacks compacted slots needs a snapshot anyway.
      if (syncedUpTo >= compactedUpTo && now < since + MAX_READER_PAUSE_MS)
        lowest = Math.min(lowest, syncedUpTo);
    }
    return lowest;
  }
}

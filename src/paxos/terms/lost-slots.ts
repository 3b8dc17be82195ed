// Slots that cannot be recovered because records are damaged (A4), as reported by a leader, or by a candidate that
// cannot become the leader because of them.
import type { ReplicaId, Slot } from "./ballot.js";

export interface LostSlots {
  /** In ascending order. */
  readonly slots: readonly Slot[];
  /** If the ends of logs are lost, all slots from this one on are affected, and nobody can lead. Otherwise 0. */
  readonly from: Slot;
  /** Voters that have not answered for all these slots and could still help; if there are none, nobody can. */
  readonly unheard: readonly ReplicaId[];
}

export const NONE_LOST: LostSlots = { slots: [], from: 0, unheard: [] };

// Damaged logs. Paxos assumes that an acceptor never forgets a vote, but disks corrupt records. An acceptor that took
// an unreadable record for "no vote" could let a new leader replace a chosen value with a no-op.
//
// So the acceptor reports such slots as faulty, and its promise does not count for them (A4; `roles/acceptor.ts` and
// `roles/phase-one.ts`). That is safe, but it leaves two jobs for this folder:
//
// - If the tail of a log is lost, any unused slot may have had a vote, so the replica would never count in an election
//   again. `hooks.ts` rules out those lost votes, and `steps.ts` takes the new ballot that this may need (A8).
// - If too many copies of a vote are damaged, no leader can recover its slot. `lost-slot-steps.ts` reports that.
//
// Source: Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage".
import type { Slot } from "../../terms/ballot.js";
import { type LostSlots, NONE_LOST } from "../../terms/lost-slots.js";

export class Damage {
  /**
   * A replica that has lost the tail of its log makes a linearizable read at its start. This is the slot of that read;
   * Infinity until it is answered. All lost votes are in slots up to this one plus alpha.
   */
  ownReadSlot: Slot = Number.POSITIVE_INFINITY;
  /** The earliest time at which this replica may take another new ballot for a follower that asks for one. */
  nextBoostAt: number;
  /** The slots that cannot be recovered, as the last `lost` notice has reported them. */
  reportedLost: LostSlots = NONE_LOST;

  constructor(now: number) {
    this.nextBoostAt = now;
  }

  copy(): Damage {
    return Object.assign(new Damage(0), this);
  }
}

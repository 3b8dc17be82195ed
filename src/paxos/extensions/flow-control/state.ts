// Flow control. Without it, a leader sends values faster than a slow link or disk can take them. Heartbeats then wait
// behind the values, and the followers replace a healthy leader. And nobody would send a lost `accept` again, so its
// slot would hold up all later ones.
//
// The leader therefore tracks what is in flight to each voter (`progress.ts`), sends a voter no more than it can take,
// and sends again what was lost. If a proposal is still not chosen, the leader tries a new ballot, and then lets
// another replica lead (P7). A voter that is far behind gets values only while it is needed (`withholding-steps.ts`),
// and then votes only up to a limit (P9).
import type { Slot } from "../../terms/ballot.js";

/** What outlasts a ballot, unlike the progress of the voters: above all, what was done about late proposals. */
export class FlowControl {
  /**
   * The value of `chosenUpTo` when this replica last took a new ballot because a proposal was late; -1 if it has not,
   * or has tried a transfer since. If the value is the same when a proposal is late again, the new ballot has not
   * helped.
   */
  retriedAtSlot: Slot = -1;
  /** The slot for which this replica last raised the alarm that its own disk is slow; 0 if none. */
  slowDiskSlot: Slot = 0;
  /** The most commands in one slot, from the last `slotLimit` event. The sizes of the core limit a slot too. */
  slotLimit = Number.POSITIVE_INFINITY;

  copy(): FlowControl {
    return Object.assign(new FlowControl(), this);
  }
}

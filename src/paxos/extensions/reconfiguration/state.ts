// Reconfiguration. Without it, the voters are fixed for ever, and a machine that has died cannot be replaced.
//
// As Lamport proposes, a new membership is a value in the log. If it is chosen in slot i, it votes from slot i + alpha
// on (V1). The leader fills the slots in between with no-ops, and asks the new voters for promises (V2). It reports the
// change as settled once a quorum of the new voters has all earlier slots on disk; only then may the old voters be
// switched off (V3). The memberships themselves are `PaxosState.memberships`, and a change that waits for a slot is
// `Proposer.change`.
import type { Slot } from "../../terms/ballot.js";

export class Reconfiguration {
  /** The first slot of the newest membership that this replica has reported as settled; 0 if none. It only grows. */
  settledFrom: Slot = 0;

  copy(): Reconfiguration {
    return Object.assign(new Reconfiguration(), this);
  }
}

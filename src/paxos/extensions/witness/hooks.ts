// The witness. Without it, surviving one failure takes three machines that can each hold the whole state.
//
// A witness is a voter with a log but no state. It promises and votes like any acceptor, but never leads (W1). The
// leader sends it values only while too few of the other voters answer (W2, `flow-control/withholding-steps.ts`). This
// extension has no state of its own: the others ask it who is a witness.
import type { PaxosState } from "../../state.js";
import type { ReplicaId } from "../../terms/ballot.js";

/** Whether `replica` is a witness now, or will be when the newest membership begins. */
export function isWitness({ membership, memberships }: PaxosState, replica: ReplicaId): boolean {
  return membership.witness === replica || memberships.newest.membership.witness === replica;
}

// Who is a witness. The other extensions ask, because a witness must never lead and usually gets no values.
import type { PaxosState } from "../../state.js";
import type { ReplicaId } from "../../terms/ballot.js";

/** Whether `replica` is a witness now, or will be when the newest membership begins. */
export function isWitness({ membership, memberships }: PaxosState, replica: ReplicaId): boolean {
  return membership.witness === replica || memberships.newest.membership.witness === replica;
}

// Changing the membership, at the leader (V1-V3): it proposes the change, fills the slots before the new membership
// with no-ops, and leads on until the new voters have everything. Then a leader that is no longer a voter hands over.

import type { PaxosState } from "../state.js";
import type { ReplicaId } from "../terms/ballot.js";
import { canSettle, type Membership } from "../terms/membership.js";
import { encodeChange } from "../terms/membership-change.js";
import type { Outbox } from "../terms/outbox.js";
import { transfer } from "./leadership.js";

/** Proposes a new membership. Does nothing if this replica does not lead, or another change is in progress. */
export function changeMembers(p: PaxosState, membership: Membership): void {
  const { memberships, proposer, learner } = p;
  if (!p.isLeading || proposer.change !== null || memberships.isPending(learner.chosenUpTo)) return;
  proposer.change = encodeChange({ replaces: memberships.newest.from, membership });
}

/** V3: reports once that the newest membership is settled. A leader that it does not include then hands over. */
export function watchChange(p: PaxosState, now: number, out: Outbox): void {
  const { memberships, learner } = p;
  if (!p.isLeading || memberships.next === null || memberships.isPending(learner.chosenUpTo)) return;
  const { from, membership } = memberships.next;
  const synced = membership.voters.filter((voter) => syncedUpTo(p, voter) >= from - 1);
  if (!canSettle(membership, synced)) return;
  if (p.reconfiguration.settledFrom !== from) {
    p.reconfiguration.settledFrom = from;
    out.notices.push({ kind: "settled", from });
  }
  if (membership.voters.includes(p.self)) return;
  for (const voter of synced) if (transfer(p, voter, now, out)) return;
}

/** Call this at the leader: the slot up to which `replica` has synced everything, as far as it has said so. */
export function syncedUpTo(p: PaxosState, replica: ReplicaId): number {
  return replica === p.self ? p.durability.durableUpTo : (p.heartbeats.synced.get(replica) ?? 0);
}

// The leader starts a change of the membership, prepares the new voters, and leads on until the change is settled.
import type { PaxosState } from "../../state.js";
import { prepareAgain, prepareMissing } from "../../steps/phase-1.js";
import type { ReplicaId, Slot } from "../../terms/ballot.js";
import { canSettle, type Membership } from "../../terms/membership.js";
import { encodeChange } from "../../terms/membership-change.js";
import type { Outbox } from "../../terms/outbox.js";
import type { Value } from "../../terms/value.js";
import { transferToBest } from "../transfer/steps.js";

/** Queues a new membership. Does nothing if this replica does not lead, or if another change is in progress. */
export function changeMembers(p: PaxosState, membership: Membership): void {
  const { memberships, proposer, learner } = p;
  if (!p.isLeading || proposer.change !== null || memberships.isPending(learner.chosenUpTo)) return;
  proposer.change = encodeChange({ replaces: memberships.newest.from, membership });
}

/** Queues a roster, the list of members and their addresses. The core gets it chosen, but never reads it (V4). */
export function saveRoster(p: PaxosState, value: Value): void {
  if (p.isLeading) p.proposer.roster = value;
}

/**
 * The promises that made this replica the leader may not be a quorum of the newest membership. So the leader asks the
 * new voters for promises too, at the same ballot. It does so at once, because commands will soon need them (V2).
 */
export function prepareNewVoters(p: PaxosState, now: number, out: Outbox): void {
  const { proposer, learner, memberships } = p;
  if (!p.isLeading || memberships.next === null) return;
  const { from, membership } = memberships.next;
  if (proposer.coveredFrom === from) return;
  const slot = Math.max(from, learner.chosenUpTo + 1);
  if (proposer.phaseOne.isCovered(slot, membership)) proposer.coveredFrom = from;
  else if (proposer.askedFrom === from) prepareAgain(p, slot, now, out);
  else if (prepareMissing(p, slot, now, out)) proposer.askedFrom = from;
}

/**
 * Reports once that the newest membership is settled: enough of its voters have all earlier slots on disk. If the
 * change has removed the leader, it now transfers its leadership to one of those voters (V3).
 */
export function watch(p: PaxosState, now: number, out: Outbox): void {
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
  transferToBest(p, synced, now, out);
}

/** At the leader: the slot up to which the disk of `replica` shows everything as chosen, as far as it has said so. */
export function syncedUpTo(p: PaxosState, replica: ReplicaId): Slot {
  return replica === p.self ? p.durability.durableUpTo : (p.heartbeats.synced.get(replica) ?? 0);
}

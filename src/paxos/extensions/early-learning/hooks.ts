// What phase 2 tells early learning, and what reads ask it.
import type { Proposal } from "../../roles/proposer.js";
import type { PaxosState } from "../../state.js";
import type { ReplicaId, Slot } from "../../terms/ballot.js";
import { isPhase2Quorum } from "../../terms/membership.js";
import type { Outbox } from "../../terms/outbox.js";

/** The leader has made `proposals` in this turn. It sends its votes to the followers that have their callers (L7). */
export function sendOwnVotes(p: PaxosState, proposals: readonly Proposal[], out: Outbox): void {
  // Reads would have to wait for these slots, and a lease is there to make reads quick.
  if (!p.earlyLearning.isOn || p.lease.terms !== null) return;
  const to: ReplicaId[] = [];
  for (const { callers } of proposals) {
    for (const { via, origin } of callers)
      if (via === origin && canLearn(p, via) && !to.includes(via)) to.push(via);
  }
  if (to.length === 0) return;
  const { ballot } = p.proposer;
  const upTo = p.contiguousAt(ballot);
  if (!haveCurrentVoters(p, upTo + 1)) return;
  p.earlyLearning.sentUpTo = upTo;
  // The follower will count these votes, so they must survive a crash before they are sent (S13).
  out.sendAfterSync(to, { kind: "accepted", ballot, upTo, slots: [] });
}

/** Whether `follower` gets the new proposals now, and makes a quorum with the leader. */
function canLearn(p: PaxosState, follower: ReplicaId): boolean {
  const progress = p.flows.others.get(follower);
  return progress !== undefined && !progress.isBehind && !progress.isFarBehind && isQuorumWith(p, follower);
}

/**
 * Whether all open slots up to `slot` are known to have the same voters. A read is confirmed by the current voters, and
 * must rule out a higher ballot in the slot after the last one that was sent (R9).
 */
function haveCurrentVoters({ memberships, learner }: PaxosState, slot: Slot): boolean {
  return !memberships.isPending(learner.chosenUpTo) && memberships.mayPropose(slot, learner.chosenUpTo);
}

/** Whether this replica and `other` are both voters of the next slot, and a phase-2 quorum there. */
export function isQuorumWith({ membership, self }: PaxosState, other: ReplicaId): boolean {
  const { voters } = membership;
  return voters.includes(self) && voters.includes(other) && isPhase2Quorum(membership, [self, other]);
}

/** This replica has voted for another replica's proposal in this turn. */
export function noteVote({ earlyLearning }: PaxosState, out: Outbox): void {
  earlyLearning.unsyncedTurn = out.turn;
}

/** At the leader: no replica has executed a later slot than this one on the strength of the current ballot (R9). */
export function lastKnowableSlot({ earlyLearning, learner }: PaxosState): Slot {
  return Math.max(learner.chosenUpTo, earlyLearning.sentUpTo);
}

/** The next leader finds the slots that a follower has learned in phase 1, like all chosen ones. */
export function stopLeading({ earlyLearning }: PaxosState): void {
  earlyLearning.sentUpTo = 0;
}

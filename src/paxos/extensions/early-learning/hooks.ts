// What phase 2 tells early learning, and what reads ask it.
import type { Proposal } from "../../roles/proposer.js";
import type { PaxosState } from "../../state.js";
import type { ReplicaId, Slot } from "../../terms/ballot.js";
import { isPhase2Quorum } from "../../terms/membership.js";
import type { Outbox } from "../../terms/outbox.js";
import { isCatchingUp } from "../flow-control/hooks.js";

/** In the moving average `shareWithReads`. */
const WEIGHT_OF_SAMPLE = 1 / 8;

/** The leader has made `proposals` in this turn. It sends its votes to the followers that have their callers (L7). */
export function sendOwnVotes(p: PaxosState, proposals: readonly Proposal[], out: Outbox): void {
  const to = takeWaitingReplicas(p, proposals).filter((follower) => canLearn(p, follower));
  if (to.length === 0 || !p.earlyLearning.isOn) return;
  const { ballot } = p.proposer;
  const upTo = p.contiguousAt(ballot);
  sampleReads(p, upTo);
  if (wouldDelayReads(p) || !canRuleOutOtherBallots(p, upTo + 1)) return;
  p.earlyLearning.sentUpTo = upTo;
  // The follower will count these votes, so they must survive a crash before they are sent (S13).
  out.sendAfterSync(to, { kind: "accepted", ballot, upTo, slots: [] });
}

/** The replicas whose clients wait for `proposals`. A relayed command has no direct way back, and does not count. */
function takeWaitingReplicas({ earlyLearning }: PaxosState, proposals: readonly Proposal[]): ReplicaId[] {
  const waiting = [...earlyLearning.awaitedBy];
  earlyLearning.awaitedBy = [];
  for (const { callers } of proposals) {
    for (const { via, origin } of callers) if (via === origin && !waiting.includes(via)) waiting.push(via);
  }
  return waiting;
}

/** Whether `follower` gets the new proposals now, and makes a quorum with the leader. */
function canLearn(p: PaxosState, follower: ReplicaId): boolean {
  const getsProposals = p.election.linked.has(follower) && p.flows.others.get(follower)?.isBehind === false;
  return getsProposals && isQuorumWith(p, follower);
}

/** Ends the last sample if its slot is chosen, and begins one for `slot`. This goes on while no votes are sent. */
function sampleReads({ earlyLearning, learner }: PaxosState, slot: Slot): void {
  if (earlyLearning.sampledSlot > learner.chosenUpTo) return;
  const sample = earlyLearning.hasMetRead ? 1 : 0;
  earlyLearning.shareWithReads += WEIGHT_OF_SAMPLE * (sample - earlyLearning.shareWithReads);
  earlyLearning.sampledSlot = slot;
  earlyLearning.hasMetRead = false;
}

/** The leader has got a request for reads, or starts a round for some. */
export function noteRead({ earlyLearning, learner }: PaxosState): void {
  earlyLearning.hasMetRead ||= earlyLearning.sampledSlot > learner.chosenUpTo;
}

/**
 * Reads wait until the slots of the sent votes are chosen (R9). That costs too much if reads are very frequent. It
 * would defeat a lease, which is there to make reads quick. And if the follower died, reads could have to wait until a
 * voter that is far behind has caught up (P9).
 */
function wouldDelayReads(p: PaxosState): boolean {
  if (p.earlyLearning.shareWithReads > p.sizes.maxShareWithReads) return true;
  return p.lease.terms !== null || p.others.some((voter) => isCatchingUp(p, voter));
}

/**
 * A read is safe only if no other ballot can have decided the slot that follows the last one sent (R9).
 * The current voters confirm the read, so they must be the voters of `slot`: that rules out a higher ballot. The
 * promises must cover `slot`: that rules out a lower one.
 */
function canRuleOutOtherBallots(p: PaxosState, slot: Slot): boolean {
  const { memberships, learner, proposer } = p;
  if (memberships.isPending(learner.chosenUpTo)) return false;
  if (!memberships.mayPropose(slot, learner.chosenUpTo)) return false;
  return proposer.phaseOne.isCovered(slot, p.membership);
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
  earlyLearning.awaitedBy = [];
  earlyLearning.sampledSlot = 0;
  earlyLearning.hasMetRead = false;
  earlyLearning.shareWithReads = 0;
}

// What phase 2 and the heartbeats ask and tell flow control.
import type { PaxosState } from "../../state.js";
import { LAST_SLOT, type ReplicaId, type Slot } from "../../terms/ballot.js";
import type { AcceptedMessage, HeartbeatAckMessage } from "../../terms/message.js";
import type { Value } from "../../terms/value.js";
import { ProgressTracker } from "./progress.js";

/** The voters `to` have room for the first `count` proposals of this turn. */
interface Recipients {
  readonly to: readonly ReplicaId[];
  readonly count: number;
}

/** This replica has become the leader. Nothing is in flight at its new ballot. */
export function start(p: PaxosState): void {
  p.flows = new ProgressTracker(p.others, p.self, p.electionMs);
}

/** The chosen values may have changed the voters. A new voter gets all proposals that are in flight. */
export function followMembership(p: PaxosState): void {
  if (p.isLeading) p.flows.reach(p.others);
}

/** Whether a quorum of the voters of `slot` has room for a value of `bytes`. If not, the proposal waits. */
export function hasRoom(p: PaxosState, slot: Slot, bytes: number): boolean {
  // A new value would be declined, and take the link from the copy. The voter may have room for a recovered one (P9).
  if (p.flows.waitsForCatchUp && slot > p.proposer.phaseOne.recoverUpTo) return false;
  return p.flows.keepUp(p.memberships.of(slot, p.learner.chosenUpTo), bytes);
}

/** Counts a new proposal as in flight to the leader's own disk, and to each voter that has room for it. */
export function noteProposal(p: PaxosState, slot: Slot, value: Value, turn: number, now: number): void {
  p.flows.propose(slot, turn, value.length, p.heartbeats.round, now);
}

/**
 * Says who gets how many of this turn's `total` proposals, and resets those counts for the next turn. The voters with
 * room for all of them are listed together, so that their message is encoded only once.
 */
export function takeRecipients(p: PaxosState, total: number): Recipients[] {
  const withRoom = p.others.filter((peer) => p.flows.to(peer).fresh === total);
  const recipients: Recipients[] = withRoom.length > 0 ? [{ to: withRoom, count: total }] : [];
  for (const peer of p.others) {
    const progress = p.flows.to(peer);
    if (progress.fresh < total) recipients.push({ to: [peer], count: progress.fresh });
    progress.fresh = 0;
  }
  return recipients;
}

/** The values that `from` acknowledges are no longer in flight, which makes room for more. */
export function noteAccepted(p: PaxosState, from: ReplicaId, m: AcceptedMessage, now: number): void {
  p.flows.others.get(from)?.acknowledged(m.upTo, m.slots, now);
}

/** The same for the values that the leader's own disk has synced, up to `turn`. */
export function noteSynced(p: PaxosState, turn: number, now: number): void {
  p.flows.own.synced(turn, now);
}

/** `from` has acknowledged a heartbeat. Call this before its report of health is noted. */
export function noteHeartbeatAck(p: PaxosState, from: ReplicaId, m: HeartbeatAckMessage, now: number): void {
  const progress = p.flows.others.get(from);
  if (progress === undefined) return;
  // The acknowledgement may have waited behind a long message, so it speaks only for the time of its heartbeat.
  const sentAt = p.heartbeats.sentAt(m.round);
  if (sentAt !== undefined) progress.followLag(m.syncedUpTo, sentAt, p.learner.chosenUpTo, p.electionMs, now);
  // Values that a voter declines are sent again ever more seldom, so the next attempt could be far off.
  if (p.health.reports.get(from)?.ailment === "tooManyVotes" && m.health?.ailment !== "tooManyVotes") {
    progress.losses = 0;
    progress.loseAll();
  }
}

/** At the leader: whether `voter` is far behind, or has no room for more votes until it has caught up (P9). */
export function isCatchingUp(p: PaxosState, voter: ReplicaId): boolean {
  return p.flows.others.get(voter)?.isFarBehind === true || declines(p, voter);
}

export function declines(p: PaxosState, voter: ReplicaId): boolean {
  return p.health.reports.get(voter)?.ailment === "tooManyVotes";
}

/** The longest answer to a replica that catches up. If its votes are needed, commits and reads wait behind that. */
export function maxAnswerBytes(p: PaxosState, to: ReplicaId): number {
  const progress = p.isLeading && p.flows.needsAllVoters ? p.flows.others.get(to) : undefined;
  return Math.min(p.sizes.catchUpBytes, progress?.allowance.bytes ?? Number.POSITIVE_INFINITY);
}

/**
 * At an acceptor: the last slot in which it may vote. Votes after a gap stay in memory until the gap is filled, so at
 * their limit it declines new slots (P9). It still votes within alpha of the gap, which might be filled in no other
 * way, and up to its last vote, so that a new leader can recover those slots.
 */
export function lastSlotToVoteIn(p: PaxosState): Slot {
  const { acceptor, memberships, sizes } = p;
  if (acceptor.votes.size < sizes.maxVotes && acceptor.voteBytes < sizes.maxVoteBytes) return LAST_SLOT;
  return Math.max(p.contiguousAt(acceptor.promised) + memberships.alpha, acceptor.lastVoteSlot);
}

/** At an acceptor: whether it declines the leader's new proposals until it has caught up. */
export function declinesVotes(p: PaxosState): boolean {
  const { acceptor, catchUp, learner } = p;
  if (!catchUp.isBehind(learner.chosenUpTo)) return false;
  return lastSlotToVoteIn(p) <= Math.max(acceptor.lastVoteSlot, catchUp.heardUpTo);
}

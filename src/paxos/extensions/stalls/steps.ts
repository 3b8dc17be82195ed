// Moves the timers of the other extensions forward, by the time that a pause or a long message has taken.
import type { PaxosState } from "../../state.js";
import { LAST_SLOT, type ReplicaId, replicaOf } from "../../terms/ballot.js";
import { promiseInFlightTo } from "./hooks.js";

/** This process was suspended for `ms`. Leases are left alone, because they have really run that long (R2). */
export function discountPause(p: PaxosState, ms: number): void {
  p.election.discountPause(ms);
  p.heartbeats.discountPause(ms);
  p.proposer.startedAt += ms;
}

/** A long message to or from `peer` is making progress. That shows that the peer is alive, as a heartbeat would. */
export function discountLongMessage(p: PaxosState, peer: ReplicaId, now: number): void {
  const { election, heartbeats, proposer } = p;
  postponeRepeats(p, peer, now);
  if (proposer.phase === "leading") {
    heartbeats.markAlive(peer, now);
    // Phase 2 may need more voters than have promised, and their first answers wait behind their long promises (E3).
    const seeksQuorum = now - proposer.startedAt < p.electionMs && !p.isQuorumConnected(now);
    if (seeksQuorum && !heartbeats.ackedSentAt.has(peer)) proposer.startedAt = now;
  } else if (proposer.phase === "preparing") {
    // The long message may be the promise that this candidate is waiting for.
    proposer.startedAt = now;
    if (!proposer.phaseOne.hasCovered(peer, LAST_SLOT)) proposer.preparedAt = now;
  } else if (peer === replicaOf(Math.max(p.acceptor.promised, election.leaderBallot))) {
    if (election.hearsLeader(now)) election.hearConnected(now);
    else election.support(now);
  }
}

/** An unanswered message may be the long one, or wait behind it. A copy would only wait there too (P7). */
function postponeRepeats(p: PaxosState, peer: ReplicaId, now: number): void {
  const { catchUp, stalls } = p;
  if (peer === catchUp.askedLast) catchUp.askAt = Math.max(catchUp.askAt, now + p.electionMs);
  if (stalls.longPromise !== null && peer === promiseInFlightTo(p, now)) {
    stalls.longPromise = { ...stalls.longPromise, movedAt: now };
  }
  const progress = p.flows.others.get(peer);
  if (progress !== undefined) progress.movedAt = now;
}

/**
 * Stops tracking a promise to `peer` when the connection closes or is replaced. The promise may have been lost, so the
 * next prepare needs an answer. Or `peer` may have died, and then this replica must be free to follow a new leader.
 */
export function onLinkChange(p: PaxosState, peer: ReplicaId, now: number): void {
  if (peer === promiseInFlightTo(p, now)) p.stalls.longPromise = null;
}

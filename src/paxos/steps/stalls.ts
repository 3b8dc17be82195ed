// Delays that must not be mistaken for a silent peer. Timeouts do not count time in which this process was not running,
// or in which heartbeats had to wait behind a long message on the same connection (E1, E3). Only liveness depends on
// this.

import type { PaxosState } from "../state.js";
import { LAST_SLOT, type ReplicaId, replicaOf } from "../terms/ballot.js";
import type { PromiseMessage } from "../terms/message.js";

/** A shorter promise costs little if it is sent twice. */
const LONG_PROMISE_BYTES = 32 << 10;

export function discountPause(p: PaxosState, ms: number): void {
  p.election.discountPause(ms);
  p.heartbeats.discountPause(ms);
  p.proposer.startedAt += ms;
}

export function discountLongMessage(p: PaxosState, peer: ReplicaId, now: number): void {
  const { election, heartbeats, proposer } = p;
  postponeRepeats(p, peer, now);
  if (proposer.phase === "leading") {
    heartbeats.markAlive(peer, now);
  } else if (proposer.phase === "preparing") {
    // The long message may be the promise we are waiting for.
    proposer.startedAt = now;
    if (!proposer.phaseOne.hasCovered(peer, LAST_SLOT)) proposer.preparedAt = now;
  } else if (peer === replicaOf(Math.max(p.acceptor.promised, election.leaderBallot))) {
    if (election.hearsLeader(now)) election.hearConnected(now);
    else election.support(now);
  }
}

/** P7: what is unanswered may be the long message, or wait behind it. A copy would only queue up there too. */
function postponeRepeats(p: PaxosState, peer: ReplicaId, now: number): void {
  const { catchUp } = p;
  const { longPromise } = p.stalls;
  if (peer === catchUp.askedLast) catchUp.askAt = Math.max(catchUp.askAt, now + p.electionMs);
  if (longPromise !== null && peer === promiseInFlightTo(p, now))
    p.stalls.longPromise = { ...longPromise, movedAt: now };
  const flow = p.flows.others.get(peer);
  if (flow !== undefined) flow.movedAt = now;
}

/** Call this for the parts of each promise that is sent. */
export function notePromise(p: PaxosState, parts: readonly PromiseMessage[], now: number): void {
  let bytes = 0;
  for (const { accepted } of parts) for (const { value } of accepted) bytes += value.length;
  p.stalls.longPromise = bytes < LONG_PROMISE_BYTES ? null : { ballot: p.acceptor.promised, movedAt: now };
}

/** The candidate to which this replica's latest promise is still travelling, because it is long; 0 if there is none. */
export function promiseInFlightTo({ stalls, acceptor, electionMs }: PaxosState, now: number): ReplicaId {
  const { longPromise } = stalls;
  const isInFlight = longPromise?.ballot === acceptor.promised && now < longPromise.movedAt + electionMs / 2;
  return isInFlight ? replicaOf(acceptor.promised) : 0;
}

// Delays that must not be mistaken for a silent peer. Timeouts do not count time in which this process was not running,
// or in which heartbeats had to wait behind a long message on the same connection (E1, E3). Only liveness depends on
// this.

import type { PaxosState } from "../roles/state.js";
import { type ReplicaId, replicaOf } from "../terms/ballot.js";

export function discountPause(p: PaxosState, ms: number): void {
  p.election.discountPause(ms);
  p.heartbeats.discountPause(ms);
  p.proposer.startedAt += ms;
}

export function discountLongMessage(p: PaxosState, peer: ReplicaId, now: number): void {
  const { catchUp, election, heartbeats, proposer } = p;
  // The long message may contain the very values that are missing here.
  if (catchUp.isBehind(p.learner.chosenUpTo)) catchUp.askAt = Math.max(catchUp.askAt, now + p.heartbeatMs);
  if (proposer.phase === "leading") {
    heartbeats.markAlive(peer, now);
  } else if (proposer.phase === "preparing") {
    // The long message may be the promise we are waiting for. Asking again would only queue another one behind it.
    proposer.startedAt = now;
    proposer.preparedAt = now;
  } else if (peer === replicaOf(p.acceptor.promised)) {
    if (election.hearsLeader(now)) election.hearConnected(now);
    else election.support(now);
  }
}

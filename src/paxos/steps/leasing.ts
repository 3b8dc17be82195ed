// Leader leases: the leader asks for one with every heartbeat, and acceptors grant it with their acknowledgements (R2
// to R7). Only reads depend on the clocks. What is chosen never does, because to refuse a message is always safe.
import { assert } from "../../base/assert.js";
import type { PaxosState } from "../state.js";
import { type Ballot, replicaOf } from "../terms/ballot.js";
import { EXPIRED, keptMs, reliedMs } from "../terms/lease-terms.js";
import type { HeartbeatMessage } from "../terms/message.js";
import type { Outbox } from "../terms/outbox.js";

/** R2: the lease runs from now, when the heartbeat is sent. Nobody can grant it earlier than that. */
export function withLeaseRequest(p: PaxosState, m: HeartbeatMessage, now: number): HeartbeatMessage {
  const { terms } = p.lease;
  if (terms === null) return m;
  p.lease.wasAsked = true;
  return { ...m, lease: { ms: keptMs(terms), until: Math.floor(now + reliedMs(terms)) } };
}

/** R3: whether a grant forbids this replica to raise its promise to `ballot`. */
export function isBarred(p: PaxosState, ballot: Ballot, now: number): boolean {
  return ballot > p.acceptor.promised && p.grant.keepsOut(replicaOf(ballot), now);
}

/** Call this at the end of a turn. A higher promise ends the grant, and a new grant waits for the disk (R4). */
export function noteWrites({ grant, acceptor }: PaxosState, out: Outbox): void {
  if (out.promise === 0 && out.leaseMs === null) return;
  if (grant.ballot < acceptor.promised) grant.release(grant.ballot);
  grant.unsyncedTurn = out.turn;
}

/** Handles a heartbeat that is neither barred nor below the promise. Returns the answer's `leaseUntil`, or null. */
export function grantLease(p: PaxosState, m: HeartbeatMessage, now: number, out: Outbox): number | null {
  const { acceptor, grant } = p;
  // A grant to a leader that has been replaced would only hold up its successor.
  if (m.ballot !== p.election.leaderBallot) return null;
  const ms = m.lease?.ms ?? 0;
  // R4: the disk must cover every grant that is still running, so a shorter length waits for those.
  if (ms !== grant.savedMs && grant.until <= now + ms) {
    grant.savedMs = ms;
    out.leaseMs = ms;
  }
  // A leader without a quorum has no lease anyway, and a grant would keep out one that has a quorum.
  if (ms === 0 || !m.quorumConnected) return null;
  if (acceptor.promised < m.ballot) {
    assert(acceptor.prepare(m.ballot), "a higher ballot can be promised");
    out.promise = m.ballot;
  }
  const isSaved = out.promise === 0 && out.leaseMs === null && grant.unsyncedTurn === 0;
  if (!isSaved || ms > grant.savedMs) return null;
  // R6: a grant that is over already gives the leader nothing, but shows that this replica could take over (R5).
  if (grant.distrusts(replicaOf(m.ballot), now)) return EXPIRED;
  grant.give(m.ballot, now + ms);
  return m.lease!.until;
}

// What a lease forbids an acceptor, and how the leader asks for one.
import type { PaxosState } from "../../state.js";
import { type Ballot, replicaOf } from "../../terms/ballot.js";
import { keptMs, reliedMs } from "../../terms/lease-terms.js";
import type { HeartbeatMessage, PrepareMessage } from "../../terms/message.js";

/** Whether a running grant forbids this replica to raise its promise to `ballot` (R3). */
export function isBarred(p: PaxosState, ballot: Ballot, now: number): boolean {
  return ballot > p.acceptor.promised && p.grant.keepsOut(replicaOf(ballot), now);
}

/**
 * Whether this replica may answer a prepare. After a leadership transfer, the prepare names the ballot that was given
 * up, which ends the grant for that ballot (R5).
 */
export function admitPrepare(p: PaxosState, m: PrepareMessage, now: number): boolean {
  if (m.released !== undefined) p.grant.release(m.released);
  return !isBarred(p, m.ballot, now);
}

/** Adds the request for a lease to a heartbeat. The leader counts from now, as nobody can grant it earlier (R2). */
export function withLeaseRequest(p: PaxosState, m: HeartbeatMessage, now: number): HeartbeatMessage {
  const { terms } = p.lease;
  if (terms === null) return m;
  p.lease.wasAsked = true;
  return { ...m, lease: { ms: keptMs(terms), until: Math.floor(now + reliedMs(terms)) } };
}

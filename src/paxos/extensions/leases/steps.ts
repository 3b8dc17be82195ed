// An acceptor grants a lease when it acknowledges a heartbeat. The leader counts the grants, and answers reads.
import { assert } from "../../../base/assert.js";
import type { PaxosState } from "../../state.js";
import { type ReplicaId, replicaOf } from "../../terms/ballot.js";
import { EXPIRED } from "../../terms/lease-terms.js";
import type { HeartbeatAckMessage, HeartbeatMessage } from "../../terms/message.js";
import type { Outbox } from "../../terms/outbox.js";
import { lastKnowableSlot } from "../early-learning/hooks.js";
import { answerRead, hasRecovered } from "../reads/steps.js";

/**
 * At an acceptor, for a heartbeat that is neither barred nor below its promise: grants the lease if it may. Returns the
 * `leaseUntil` of the acknowledgement, or null if there is none.
 */
export function grantLease(p: PaxosState, m: HeartbeatMessage, now: number, out: Outbox): number | null {
  const { acceptor, grant } = p;
  // A grant to a leader that has been replaced would only hold up its successor.
  if (m.ballot !== p.election.leaderBallot) return null;
  const ms = m.lease?.ms ?? 0;
  // After a restart, the acceptor waits for the saved length. So it saves a shorter length only when that covers the
  // grant that is still running (R4).
  if (ms !== grant.savedMs && grant.until <= now + ms) {
    grant.savedMs = ms;
    out.leaseMs = ms;
  }
  // A leader without a quorum has no lease anyway, and a grant would keep out a candidate that has a quorum.
  if (ms === 0 || !m.quorumConnected) return null;
  // A restart finds the holder of the grant by the promise, so the heartbeat counts as a prepare (R3).
  if (acceptor.promised < m.ballot) {
    assert(acceptor.prepare(m.ballot), "a higher ballot can be promised");
    out.promise = m.ballot;
  }
  // The acknowledgement does not wait for the disk, so it grants nothing until the promise and the length are synced.
  const isSaved = out.promise === 0 && out.leaseMs === null && grant.unsyncedTurn === 0;
  if (!isSaved || ms > grant.savedMs) return null;
  // An expired grant gives the leader nothing, but shows that this replica could take over (R5, R6).
  if (grant.distrusts(replicaOf(m.ballot), now)) return EXPIRED;
  grant.give(m.ballot, now + ms);
  return m.lease!.until;
}

/** At the end of a turn. A higher promise ends the grant, and a new grant must wait for this turn's sync (R4). */
export function noteWrites({ grant, acceptor }: PaxosState, out: Outbox): void {
  if (out.promise === 0 && out.leaseMs === null) return;
  if (grant.ballot < acceptor.promised) grant.release(grant.ballot);
  grant.unsyncedTurn = out.turn;
}

export function onSynced({ grant }: PaxosState, turn: number): void {
  if (grant.unsyncedTurn <= turn) grant.unsyncedTurn = 0;
}

/** A leader that falls silent during a grant holds up the election, so it gets no new grant for a while (R6). */
export function watchLeader(p: PaxosState, now: number): void {
  if (!p.election.hearsLeader(now)) p.grant.miss(p.election.leader, now);
}

/** At the leader: counts the grant in an acknowledgement, unless the machine may have slept since it asked (R7). */
export function countGrant(p: PaxosState, from: ReplicaId, m: HeartbeatAckMessage): void {
  if (m.leaseUntil === undefined || !p.isLeading) return;
  if (m.round > p.lease.sleptAfter) p.lease.add(from, m.leaseUntil);
}

/** The clock may have stood still while the machine slept, so all grants may be over, even requested ones (R7). */
export function onSlept(p: PaxosState): void {
  p.lease.giveUp();
  p.lease.sleptAfter = p.heartbeats.round;
}

/** Whether this replica leads, and no other replica can have got a value chosen since it began to (R2). */
export function holdsLease(p: PaxosState, now: number): boolean {
  return p.isLeading && p.lease.isHeld(now, p.membership, p.self) && hasRecovered(p);
}

/**
 * With a lease, the leader answers the waiting reads at once. The clock was read after they arrived, so each read takes
 * effect at `now`, however long its answer takes from here on (R2).
 */
export function answerReads(p: PaxosState, now: number, out: Outbox): void {
  if (p.reads.waiting.length === 0 || !holdsLease(p, now)) return;
  for (const read of p.reads.takeForLease()) answerRead(p, read, lastKnowableSlot(p), out);
}

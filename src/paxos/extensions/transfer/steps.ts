// Leadership transfer. Without it, a leader that must stop or is unfit could only fall silent, and the cluster would
// have no leader for an election timeout. The followers have just heard that leader, so they would refuse every
// pre-vote until then (F25).
//
// So the leader steps down and names a successor, which prepares a higher ballot at once, without a pre-vote (E4). For
// Paxos that is an ordinary phase 1. This extension has no state of its own.
import type { PaxosState } from "../../state.js";
import { startPrepare } from "../../steps/phase-1.js";
import { stepDown } from "../../steps/step-down.js";
import { NO_BALLOT, type ReplicaId, replicaOf } from "../../terms/ballot.js";
import type { TransferMessage } from "../../terms/message.js";
import type { Outbox } from "../../terms/outbox.js";
import { healthRank } from "../health/hooks.js";
import { isWitness } from "../witness/hooks.js";

/** Steps down in favour of `to`, or of the best successor if `to` is 0. Returns false if nobody can take over. */
export function transferLeadership(p: PaxosState, to: ReplicaId, now: number, out: Outbox): boolean {
  if (!p.isLeading) return false;
  const successor = chooseSuccessor(p, to, now);
  if (successor === 0) return false;
  const { ballot } = p.proposer;
  const hadLease = p.lease.wasAsked;
  stepDown(p, now, "later");
  p.election.postpone(now, p.electionMs, 2 * p.electionMs);
  out.send([successor], { kind: "transfer", ballot, to: successor, ...(hadLease && { hadLease }) });
  return true;
}

/**
 * Steps down in favour of the healthiest of `candidates`, or among equals the first. It never waits for one to become
 * ready (E11). Returns false if none can take over.
 */
export function transferToBest(
  p: PaxosState,
  candidates: readonly ReplicaId[],
  now: number,
  out: Outbox,
): boolean {
  const bestFirst = candidates.toSorted((a, b) => healthRank(p, b, now) - healthRank(p, a, now));
  return bestFirst.some((candidate) => transferLeadership(p, candidate, now, out));
}

/**
 * Chooses among the connected voters with a state; 0 if there is none. Health counts most (E11). A granted lease comes
 * next, because it shows that the voter is not bound to an earlier leader (R5). Among equals, the voter that was heard
 * last wins.
 */
function chooseSuccessor(p: PaxosState, wanted: ReplicaId, now: number): ReplicaId {
  let successor: ReplicaId = 0;
  let bestFitness = 0;
  let bestHeardAt = Number.NEGATIVE_INFINITY;
  for (const voter of p.others) {
    if (!p.election.linked.has(voter) || (wanted !== 0 && voter !== wanted)) continue;
    if (!p.membership.voters.includes(voter) || isWitness(p, voter)) continue;
    const heardAt = p.heartbeats.ackedSentAt.get(voter) ?? Number.NEGATIVE_INFINITY;
    const fitness = 2 * healthRank(p, voter, now) + (p.lease.isGrantedBy(voter, now) ? 1 : 0);
    if (successor === 0 || (fitness === bestFitness ? heardAt > bestHeardAt : fitness > bestFitness)) {
      successor = voter;
      bestFitness = fitness;
      bestHeardAt = heardAt;
    }
  }
  return successor;
}

/** At the successor: prepares a ballot at once (P1). */
export function onTransfer(
  p: PaxosState,
  from: ReplicaId,
  m: TransferMessage,
  now: number,
  out: Outbox,
): void {
  if (m.to !== p.self || replicaOf(m.ballot) !== from || p.proposer.phase !== "idle") return;
  if (p.digests.isFenced || isWitness(p, p.self)) return;
  // The message is outdated if an earlier leader has sent it, or if another candidate has prepared since.
  if (m.ballot < p.election.leaderBallot || m.ballot < p.acceptor.promised) return;
  p.election.see(m.ballot);
  p.grant.release(m.ballot);
  // After a restart, this replica may still be bound to an earlier leader (R4). Then an ordinary election follows.
  if (p.grant.keepsOut(p.self, now)) return;
  startPrepare(p, now, out, m.hadLease === true ? m.ballot : NO_BALLOT);
}

/** This replica is about to stop. It transfers its leadership if it can, and starts no further pre-vote. */
export function leave(p: PaxosState, now: number, out: Outbox): void {
  p.election.isLeaving = true;
  if (p.proposer.phase === "preparing") stepDown(p, now, "later");
  transferLeadership(p, 0, now, out);
}

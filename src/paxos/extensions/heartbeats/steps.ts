// Receiving heartbeats and their acknowledgements, and announcing the commit index between two heartbeats. Both
// messages also carry the data of other extensions, so their handlers pass each part on.
import type { PaxosState } from "../../state.js";
import { onCommitIndex } from "../../steps/learn.js";
import { stepDown } from "../../steps/step-down.js";
import { type ReplicaId, replicaOf, type Slot } from "../../terms/ballot.js";
import type { HeartbeatAckMessage, HeartbeatMessage, StateDigest } from "../../terms/message.js";
import type { Outbox } from "../../terms/outbox.js";
import { needsNewBallot, ruleOutByHeartbeat } from "../damage/hooks.js";
import { boostBallot } from "../damage/steps.js";
import { onDigest, onDigests } from "../divergence/steps.js";
import { noteHeartbeatAck } from "../flow-control/hooks.js";
import { ownReport } from "../health/hooks.js";
import { isBarred } from "../leases/hooks.js";
import { countGrant, grantLease } from "../leases/steps.js";
import { confirmReads } from "../reads/steps.js";

/** How long a new commit index waits for an `accept` or a heartbeat that can carry it. */
const ANNOUNCE_MS = 2;

/** At a follower. Its acknowledgement tells the leader that it has promised no higher ballot (R1). */
export function onHeartbeat(
  p: PaxosState,
  from: ReplicaId,
  m: HeartbeatMessage,
  now: number,
  out: Outbox,
): void {
  if (replicaOf(m.ballot) !== from) return;
  if (m.ballot < p.acceptor.promised) {
    out.send([from], { kind: "reject", ballot: m.ballot, promised: p.acceptor.promised });
    return;
  }
  if (p.proposer.phase !== "idle") {
    if (m.ballot <= p.proposer.ballot) return;
    stepDown(p, now, "later");
  }
  p.election.hear(from, m.ballot);
  // A leader without a quorum must not keep back a candidate that has one, so its heartbeat resets no timer (E2).
  if (m.quorumConnected && m.ballot === p.election.leaderBallot) p.election.hearConnected(now);
  onCommitIndex(p, from, m, now, out);
  onDigests(p, m.digests, now, out);
  p.diskSpace.isQuorumFull = m.full;
  if (m.survey !== undefined) p.health.note(m.survey, now);
  // While this replica has granted a lease to another leader, it ignores this leader's values. It stays silent, so that
  // the leader counts on it neither as a voter nor as a successor (R3).
  if (isBarred(p, m.ballot, now)) return;
  ruleOutByHeartbeat(p, m, out);
  const own = p.digests.of(p.self, slotOfDigest(m.digests, from));
  const ack: HeartbeatAckMessage = {
    kind: "heartbeatAck",
    ballot: m.ballot,
    round: m.round,
    syncedUpTo: p.durability.durableUpTo,
    digestSlot: own?.slot ?? 0,
    digest: own?.digest ?? 0,
    damaged: needsNewBallot(p, m.ballot),
    full: p.diskSpace.isFull,
    ...(m.survey !== undefined && { health: ownReport(p) }),
  };
  const leaseUntil = grantLease(p, m, now, out);
  out.send([from], leaseUntil === null ? ack : { ...ack, leaseUntil });
}

/** The slot of the digest that `replica` sent; undefined if it sent none. */
function slotOfDigest(digests: readonly StateDigest[], replica: ReplicaId): Slot | undefined {
  for (const digest of digests) if (digest.replica === replica) return digest.slot;
  return undefined;
}

/** At the leader. */
export function onHeartbeatAck(
  p: PaxosState,
  from: ReplicaId,
  m: HeartbeatAckMessage,
  now: number,
  out: Outbox,
): void {
  if (!p.isLeading || m.ballot !== p.proposer.ballot) return;
  // The digest comes first, because it may show that the leader's state is wrong and must not be read (C1).
  onDigest(p, { replica: from, slot: m.digestSlot, digest: m.digest }, now, out);
  const isVoter = p.others.includes(from);
  // A learner casts no votes, so its damaged log must not make the leader take a new ballot (A8).
  p.heartbeats.acknowledge(from, m.round, isVoter ? m : { ...m, damaged: false });
  noteHeartbeatAck(p, from, m, now);
  if (m.health !== undefined) p.health.reports.set(from, m.health);
  countGrant(p, from, m);
  confirmReads(p, out);
  boostBallot(p, now, out);
}

/**
 * Under load, the next `accept` brings the followers the commit index. If there is none, the leader soon sends the
 * index by itself, so that the followers need not wait for the next heartbeat to execute a command (L2).
 */
export function announceCommitIndex(p: PaxosState, now: number, out: Outbox): void {
  const { heartbeats } = p;
  const { chosenUpTo } = p.learner;
  if (!p.isLeading || chosenUpTo <= heartbeats.announcedUpTo) {
    heartbeats.announceAt = Number.POSITIVE_INFINITY;
  } else if (heartbeats.announceAt === Number.POSITIVE_INFINITY) {
    heartbeats.announceAt = now + ANNOUNCE_MS;
  } else if (now >= heartbeats.announceAt) {
    const { ballot } = p.proposer;
    for (const origin of p.audience) out.send([origin], { kind: "forwarded", origin, ballot, chosenUpTo });
    heartbeats.announcedUpTo = chosenUpTo;
    heartbeats.announceAt = Number.POSITIVE_INFINITY;
  }
}

/** A caller at `origin` waits for the commit index. If `origin` has no link, all others get it, its relay included. */
export function announceTo(p: PaxosState, origin: ReplicaId, now: number, out: Outbox): void {
  if (!p.isLeading) return;
  const { ballot } = p.proposer;
  const { chosenUpTo } = p.learner;
  if (p.election.linked.has(origin)) out.send([origin], { kind: "forwarded", origin, ballot, chosenUpTo });
  else p.heartbeats.announceAt = now;
}

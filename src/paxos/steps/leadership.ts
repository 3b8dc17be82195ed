// Becoming the leader and ceasing to be: canvass, prepare, promises, heartbeats, handover (P1, P2, P6).
import { assert } from "../../base/assert.js";
import { Flows } from "../extensions/flow-control/progress.js";
import type { PaxosState } from "../state.js";
import { type Ballot, ballotAbove, LAST_SLOT, type ReplicaId, replicaOf } from "../terms/ballot.js";
import type {
  CanvassMessage,
  CanvassReplyMessage,
  HeartbeatMessage,
  PrepareMessage,
  PromiseMessage,
  RejectMessage,
  TransferMessage,
} from "../terms/message.js";
import type { Outbox } from "../terms/outbox.js";
import { withLeaseRequest } from "./leasing.js";
import { promiseInFlightTo } from "./stalls.js";
import { stopLeading } from "./stepping-down.js";
import { emptyAbove, voidHidden } from "./voiding.js";
import { isWitness } from "./witnessing.js";

/** In heartbeat intervals: how long rounds for reads may go to a quorum only, and how long that has to answer. */
const QUORUM_ONLY = 0.1;

export function onCanvass(p: PaxosState, from: ReplicaId, m: CanvassMessage, now: number, out: Outbox): void {
  const leads = p.isLeading && p.isQuorumConnected(now);
  // A candidate that knows more may have got its vote while this replica was away (E6).
  const mayLead = p.membership.voters.includes(from) || m.chosenUpTo > p.learner.chosenUpTo;
  // Otherwise a voter whose own promise was short would start a new election before any long one has arrived.
  const isPromising = ![0, from].includes(promiseInFlightTo(p, now));
  const isFree = !p.grant.keepsOut(from, now) && !isPromising;
  const willing = isFree && !leads && mayLead && p.election.isWilling(from, now, p.membership);
  const hears = p.election.hearsLeader(now);
  out.send([from], {
    kind: "canvassReply",
    round: m.round,
    willing,
    promised: p.acceptor.promised,
    chosenUpTo: p.learner.chosenUpTo,
    leader: leads ? p.self : hears ? p.election.leader : 0,
  });
  if (willing && p.proposer.phase === "idle") p.election.yield(now);
  p.catchUp.hear(from, m.chosenUpTo, p.learner.chosenUpTo, now + p.heartbeatMs);
}

export function onCanvassReply(p: PaxosState, from: ReplicaId, m: CanvassReplyMessage, now: number): void {
  p.catchUp.hear(from, m.chosenUpTo, p.learner.chosenUpTo, now);
  if (p.proposer.phase !== "idle") return;
  if (p.isVoter) p.election.answer(from, m, now, p.membership);
  else p.election.route(from, m.leader, now, p.membership);
}

export function onTransfer(
  p: PaxosState,
  from: ReplicaId,
  m: TransferMessage,
  now: number,
  out: Outbox,
): void {
  if (m.to !== p.self || replicaOf(m.ballot) !== from || p.proposer.phase !== "idle") return;
  if (p.digests.isFenced || isWitness(p, p.self)) return;
  // Outdated: sent by an earlier leader, or another candidate has since prepared a higher ballot (P1).
  if (m.ballot < p.election.leaderBallot || m.ballot < p.acceptor.promised) return;
  p.election.see(m.ballot);
  p.grant.release(m.ballot);
  // It may have just restarted, and still be bound to an earlier leader. Then there is an election.
  if (p.grant.keepsOut(p.self, now)) return;
  startPrepare(p, now, out, m.hadLease === true ? m.ballot : 0);
}

/**
 * Starts phase 1 at a new ballot, once for all slots (P2). Our own promise is durable before `prepare` is sent (P1).
 */
export function startPrepare(p: PaxosState, now: number, out: Outbox, released: Ballot = 0): void {
  if (p.proposer.phase !== "idle") stopLeading(p, now, false);
  const highest = Math.max(p.election.highestSeen, p.acceptor.promised, p.proposer.ballot);
  const ballot = ballotAbove(highest, p.self);
  assert(p.acceptor.prepare(ballot), "this replica's ballot is above every promise it has made");
  p.election.see(ballot);
  p.election.canvass = null;
  p.election.candidacyAt = Number.POSITIVE_INFINITY;
  p.election.catchUpUntil = 0;
  out.promise = ballot;
  p.proposer.prepare(ballot, p.learner.chosenUpTo + 1, out.turn, now);
  p.proposer.released = released;
  sendPrepare(p, p.others, now, out);
}

export function sendPrepare(p: PaxosState, to: readonly ReplicaId[], now: number, out: Outbox): void {
  const { ballot, firstSlot, released } = p.proposer;
  p.proposer.preparedAt = now;
  const prepare: PrepareMessage = { kind: "prepare", ballot, fromSlot: firstSlot };
  if (to.length > 0) out.sendAfterSync(to, released === 0 ? prepare : { ...prepare, released });
}

export function onPromise(p: PaxosState, from: ReplicaId, m: PromiseMessage, now: number, out: Outbox): void {
  if (p.proposer.phase === "idle" || m.ballot !== p.proposer.ballot) return;
  p.proposer.phaseOne.add(from, m);
  p.catchUp.hear(from, m.chosenUpTo, p.learner.chosenUpTo, now);
  tryLead(p, now, out);
}

/** Our own promise is on disk, so it counts. */
export function onOwnPromiseSynced(p: PaxosState, now: number, out: Outbox): void {
  const { ballot, firstSlot, phaseOne } = p.proposer;
  if (p.acceptor.promised !== ballot) return;
  const { chosenUpTo, compactedUpTo, above } = p.learner;
  for (const part of p.acceptor.promiseParts(ballot, firstSlot, chosenUpTo, compactedUpTo, above, p.sizes)) {
    phaseOne.add(p.self, part);
  }
  tryLead(p, now, out);
}

/**
 * Becomes the leader once a phase-1 quorum has promised, with all parts up to the last slot. Each slot is proposed when
 * a quorum's reports cover it (P3).
 */
function tryLead(p: PaxosState, now: number, out: Outbox): void {
  const { proposer } = p;
  if (proposer.phase !== "preparing" || p.acceptor.promised !== proposer.ballot) return;
  if (!proposer.phaseOne.isCovered(LAST_SLOT, p.membership)) return;
  proposer.phase = "leading";
  proposer.startedAt = now;
  p.election.lead(proposer.ballot);
  p.flows = new Flows(p.others, p.self, p.electionMs);
  const promised = proposer.phaseOne.reports.map((report) => report.replica);
  p.heartbeats.start(promised, now);
  sendHeartbeat(p, now, out);
}

export function onReject(p: PaxosState, m: RejectMessage, now: number): void {
  p.election.see(m.promised);
  if (p.proposer.phase === "idle" || m.ballot !== p.proposer.ballot || m.promised <= m.ballot) return;
  stopLeading(p, now, p.proposer.phase === "leading");
}

export function sendHeartbeat(p: PaxosState, now: number, out: Outbox): void {
  p.heartbeats.announcedUpTo = p.learner.chosenUpTo;
  sendRound(p, p.heartbeats.begin(now, p.heartbeatMs), p.audience, now, out);
}

/** R1: a quorum is enough to confirm reads, so rounds in quick succession go only to the replicas that answer first. */
export function sendReadRound(p: PaxosState, now: number, out: Outbox): void {
  const { heartbeats } = p;
  const interval = p.heartbeatMs * QUORUM_ONLY;
  const quorum = heartbeats.quickestQuorum(now, p.membership, p.self);
  if (quorum === null) {
    heartbeats.quorumOnlyUntil = now + interval;
    sendHeartbeat(p, now, out);
  } else {
    // A round for every replica follows soon, in case these do not answer.
    sendRound(p, heartbeats.beginForQuorum(now, interval), quorum, now, out);
  }
}

function sendRound(p: PaxosState, round: number, to: readonly ReplicaId[], now: number, out: Outbox): void {
  const { ballot } = p.proposer;
  const { chosenUpTo } = p.learner;
  const message: HeartbeatMessage = {
    kind: "heartbeat",
    ballot,
    chosenUpTo,
    round,
    quorumConnected: p.isQuorumConnected(now),
    emptyAbove: emptyAbove(p),
    full: p.diskSpace.isQuorumFull,
    digests: p.digests.newest(p.membership.voters),
  };
  voidHidden(p, message, out);
  if (to.length > 0) out.send(to, withLeaseRequest(p, message, now));
}

/**
 * Hands leadership over to `to`. If that is 0, it prefers a voter with disk space (F29), then one that has granted a
 * lease, then the one heard from last. Returns false if nobody can take over.
 */
export function transfer(p: PaxosState, to: ReplicaId, now: number, out: Outbox): boolean {
  if (!p.isLeading) return false;
  let target: ReplicaId = 0;
  let heard = Number.NEGATIVE_INFINITY;
  let best = 0;
  for (const voter of p.others) {
    if (!p.election.linked.has(voter) || (to !== 0 && voter !== to)) continue;
    if (!p.membership.voters.includes(voter) || isWitness(p, voter)) continue;
    const at = p.heartbeats.ackedSentAt.get(voter) ?? Number.NEGATIVE_INFINITY;
    // One that has granted no lease may still be bound to an earlier leader (R4).
    const grants = p.lease.isGrantedBy(voter, now);
    const fitness = (p.heartbeats.full.has(voter) ? 0 : 2) + (grants ? 1 : 0);
    if (target === 0 || (fitness === best ? at > heard : fitness > best)) {
      target = voter;
      best = fitness;
      heard = at;
    }
  }
  if (target === 0) return false;
  const { ballot } = p.proposer;
  const hadLease = p.lease.wasAsked;
  stopLeading(p, now, false);
  p.election.postpone(now, p.electionMs, 2 * p.electionMs);
  out.send([target], { kind: "transfer", ballot, to: target, ...(hadLease && { hadLease }) });
  return true;
}

/** Before an orderly stop. A replica that could not hand over must not be elected again just before it stops. */
export function leave(p: PaxosState, now: number, out: Outbox): void {
  p.election.isLeaving = true;
  if (p.proposer.phase === "preparing") stopLeading(p, now, false);
  transfer(p, 0, now, out);
}

/** What happens simply because time passes: heartbeats, stepping down, repeated prepares, new canvasses. */
export function elapse(p: PaxosState, now: number, out: Outbox): void {
  switch (p.proposer.phase) {
    case "leading":
      // A phase-1 quorum was enough to become the leader. If phase-2 quorums are larger, they have T to acknowledge.
      if (now - p.proposer.startedAt >= p.electionMs && !p.isQuorumConnected(now)) stopLeading(p, now, false);
      else if (now >= p.heartbeats.nextAt) sendHeartbeat(p, now, out);
      return;
    case "preparing":
      if (now - p.proposer.startedAt >= p.electionMs) stopLeading(p, now, false);
      else if (now - p.proposer.preparedAt >= p.heartbeatMs) sendPrepare(p, p.others, now, out);
      return;
    case "idle":
      elapseIdle(p, now, out);
  }
}

/**
 * This replica is not a voter, and hears no leader. Perhaps the voters do not know that they are: a canvass tells them
 * how much is chosen, and they ask for it. Nobody follows this replica because of it. If they do hear a leader, their
 * answers show a way to it (E5), so it asks as often as a refused candidate does.
 */
function informVoters(p: PaxosState, now: number, out: Outbox): void {
  const { election } = p;
  election.postpone(now, p.electionMs, 2 * p.electionMs);
  if (election.hearsLeader(now) || p.others.length === 0) return;
  election.postpone(now, p.electionMs / 8, p.electionMs / 4);
  out.send(p.others, { kind: "canvass", round: election.nextRound, chosenUpTo: p.learner.chosenUpTo });
}

function elapseIdle(p: PaxosState, now: number, out: Outbox): void {
  const { election, membership } = p;
  if (!p.isVoter) {
    if (now >= election.candidacyAt) informVoters(p, now, out);
    return;
  }
  if (isWitness(p, p.self) || ((election.isLeaving || p.digests.isFenced) && p.others.length > 0)) {
    election.candidacyAt = Number.POSITIVE_INFINITY;
    return;
  }
  const isBound = p.grant.keepsOut(p.self, now);
  if (now >= election.candidacyAt) {
    // This replica needs a snapshot, so it could not make progress as the leader (F27).
    if (now < p.snapshots.offeredUntil) election.postpone(p.snapshots.offeredUntil, 0, p.electionMs / 4);
    else if (election.hearsLeader(now)) {
      election.postpone(election.heardAt, p.electionMs, 2 * p.electionMs);
    } else if (isBound && !election.isSuspected) {
      election.postpone(p.grant.until, 0, p.heartbeatMs);
    } else if (p.diskSpace.isFull && !p.diskSpace.hasDelayedCandidacy && p.others.length > 0) {
      // As the leader, it would refuse the commands that the others have room for (F29).
      p.diskSpace.hasDelayedCandidacy = true;
      election.postpone(now, p.electionMs, 1.5 * p.electionMs);
    } else {
      const round = election.begin(now);
      const chosenUpTo = p.learner.chosenUpTo;
      if (p.others.length > 0) out.send(p.others, { kind: "canvass", round, chosenUpTo });
      // It may not run yet, but the answers can show another way to the leader (E5).
      if (isBound && election.candidacyAt > p.grant.until) election.postpone(p.grant.until, 0, p.heartbeatMs);
    }
  }
  if (!election.isElectable(membership)) return;
  if (isBound) return;
  // A replica that lacks too many values to propose anything catches up first, but for no longer than T (E4).
  const missing = p.catchUp.heardUpTo - p.learner.chosenUpTo;
  if (missing > p.memberships.alpha) {
    if (p.election.catchUpUntil === 0) p.election.catchUpUntil = now + p.electionMs;
    if (now < p.election.catchUpUntil) return;
  }
  startPrepare(p, now, out);
}

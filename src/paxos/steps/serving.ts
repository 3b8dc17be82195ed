// Requests of clients, here or elsewhere: commands forwarded to the leader, and linearizable reads (R1, R8, X1).

import { needsRound, OWN_READ, type ReadRequest } from "../extensions/reads/state.js";
import type { PaxosState } from "../state.js";
import type { ReplicaId, Slot } from "../terms/ballot.js";
import { makesPhase2Quorum } from "../terms/membership.js";
import type {
  ForwardedMessage,
  ForwardMessage,
  HeartbeatAckMessage,
  ReadIndexMessage,
  ReadIndexReplyMessage,
} from "../terms/message.js";
import type { Outbox } from "../terms/outbox.js";
import { onVoice } from "./diverging.js";
import { sendReadRound } from "./leadership.js";
import { onWatermark } from "./learning.js";
import { renewBallot } from "./renewing.js";

/** The most replicas that a request may pass through on its way to the leader. */
const HOPS = 4;
const ANNOUNCE_MS = 2;
/** Beyond so many heartbeat rounds in progress, reads wait for one to end, and share the next. */
const READ_ROUNDS = 4;

/** Passes the clients' commands and reads to the leader, which may be this replica. */
export function handOver(p: PaxosState, now: number, out: Outbox): void {
  const { forwarding, reads, proposer, election } = p;
  if (reads.attempts.length > 0) reads.retry(now - p.electionMs / 4);
  if (p.isLeading) {
    for (const part of forwarding.take(proposer.ballot, p.self, p.sizes)) {
      for (const command of part) proposer.enqueue(command, p.self, true);
    }
    const id = reads.begin(proposer.ballot, p.self, now);
    if (id !== 0) reads.enqueue({ via: p.self, origin: p.self, id });
    return;
  }
  const way = election.way;
  if (way === 0 || proposer.phase !== "idle") return;
  forwarding.repeatLate(now, p.electionMs);
  for (const commands of forwarding.take(election.leaderBallot, way, p.sizes)) {
    out.send([way], { kind: "forward", commands, hops: 1 });
  }
  const id = reads.begin(election.leaderBallot, way, now);
  if (id === 0) return;
  const request: ReadIndexMessage = { kind: "readIndex", origin: p.self, id, hops: 1 };
  out.send([way], reads.sendsPromise ? { ...request, promised: p.acceptor.promised } : request);
}

export function onForward(p: PaxosState, from: ReplicaId, m: ForwardMessage, out: Outbox): void {
  if (p.isLeading) {
    for (const command of m.commands) p.proposer.enqueue(command, from, false);
    return;
  }
  const way = p.election.way;
  if (way === 0 || way === from || m.hops >= HOPS) return;
  out.send([way], { kind: "forward", commands: m.commands, hops: m.hops + 1 });
}

export function onForwarded(
  p: PaxosState,
  from: ReplicaId,
  m: ForwardedMessage,
  now: number,
  out: Outbox,
): void {
  // A replica that only passes it on learns from it, too: the origin will ask it for the values.
  onWatermark(p, from, m.ballot, m.chosenUpTo, now + p.heartbeatMs, out);
  if (m.origin !== p.self && p.election.linked.has(m.origin)) out.send([m.origin], m);
}

/** Sends the watermark to the replicas whose commands have been chosen. */
export function tellCallers(p: PaxosState, out: Outbox): void {
  if (p.forwarding.toNotify.length === 0) return;
  const { ballot } = p.proposer;
  const { chosenUpTo } = p.learner;
  const told = new Set<string>();
  const later: typeof p.forwarding.toNotify = [];
  for (const proposal of p.forwarding.toNotify) {
    if (proposal.slot > chosenUpTo) {
      later.push(proposal);
      continue;
    }
    for (const { via, origin } of proposal.callers) {
      if (told.has(`${via} ${origin}`)) continue;
      told.add(`${via} ${origin}`);
      out.send([via], { kind: "forwarded", origin, ballot, chosenUpTo });
    }
  }
  p.forwarding.toNotify = later;
}

/**
 * L2: under load, the next `accept` brings the watermark. If there is none within two milliseconds, the leader sends it
 * by itself, so that the others do not wait for the next heartbeat.
 */
export function announceChosen(p: PaxosState, now: number, out: Outbox): void {
  const { chosenUpTo } = p.learner;
  if (!p.isLeading || chosenUpTo <= p.heartbeats.announcedUpTo) {
    p.heartbeats.announceAt = Number.POSITIVE_INFINITY;
  } else if (p.heartbeats.announceAt === Number.POSITIVE_INFINITY) {
    p.heartbeats.announceAt = now + ANNOUNCE_MS;
  } else if (now >= p.heartbeats.announceAt) {
    const { ballot } = p.proposer;
    for (const origin of p.audience) out.send([origin], { kind: "forwarded", origin, ballot, chosenUpTo });
    p.heartbeats.announcedUpTo = chosenUpTo;
    p.heartbeats.announceAt = Number.POSITIVE_INFINITY;
  }
}

/** A caller at `origin` waits for the watermark. Without a link to it, the others get it, and so can tell it. */
export function announceTo(p: PaxosState, origin: ReplicaId, now: number, out: Outbox): void {
  if (!p.isLeading) return;
  const { ballot } = p.proposer;
  const { chosenUpTo } = p.learner;
  if (p.election.linked.has(origin)) out.send([origin], { kind: "forwarded", origin, ballot, chosenUpTo });
  else p.heartbeats.announceAt = now;
}

export function onReadIndex(p: PaxosState, from: ReplicaId, m: ReadIndexMessage, out: Outbox): void {
  if (p.isLeading) {
    const request = { via: from, origin: m.origin, id: m.id };
    if (isConfirmedByOrigin(p, m)) answerRead(p, request, p.learner.chosenUpTo, out);
    else p.reads.enqueue(request);
    return;
  }
  const way = p.election.way;
  if (way === 0 || way === from || m.hops >= HOPS) return;
  out.send([way], { ...m, hops: m.hops + 1 });
}

/**
 * R8: a request says of its origin what an acknowledged heartbeat would. If the origin and this leader are a phase-2
 * quorum, any higher ballot needs a promise from one of them, and neither had given it when the reads began.
 */
function isConfirmedByOrigin(p: PaxosState, { origin, id, promised }: ReadIndexMessage): boolean {
  if (promised === undefined || promised > p.proposer.ballot) return false;
  if (needsRound(id) || !hasRecovered(p)) return false;
  const { membership } = p;
  const confirming = membership.voters.filter((voter) => voter === p.self || voter === origin);
  return makesPhase2Quorum(membership, confirming.length);
}

export function onReadIndexReply(
  p: PaxosState,
  from: ReplicaId,
  m: ReadIndexReplyMessage,
  now: number,
  out: Outbox,
): void {
  onWatermark(p, from, m.ballot, m.chosenUpTo, now + p.heartbeatMs, out);
  if (m.origin !== p.self) {
    if (p.election.linked.has(m.origin)) out.send([m.origin], m);
    return;
  }
  readReady(p, p.reads.finish(m.id), m.slot, out);
}

function readReady(p: PaxosState, reads: readonly number[], slot: Slot, out: Outbox): void {
  for (const id of reads) {
    if (id === OWN_READ) p.damage.ownReadSlot = slot;
    else out.notices.push({ kind: "readReady", id, slot });
  }
}

/**
 * R2: with a lease, the leader answers the waiting reads at once. `now` was read after they arrived, so each of them
 * takes effect at that moment, however long its answer takes from here on.
 */
export function readByLease(p: PaxosState, now: number, out: Outbox): void {
  if (p.reads.waiting.length === 0 || !holdsLease(p, now)) return;
  for (const request of p.reads.takeForLease()) answerRead(p, request, p.learner.chosenUpTo, out);
}

/** Whether this replica leads, and no slot above its `chosenUpTo` can be known to be chosen anywhere. */
export function holdsLease(p: PaxosState, now: number): boolean {
  return p.isLeading && p.lease.isHeld(now, p.membership, p.self) && hasRecovered(p);
}

/** Whether everything reported in the promises is chosen, and a phase-1 quorum covers the slot after `chosenUpTo`. */
function hasRecovered(p: PaxosState): boolean {
  const { learner, proposer } = p;
  const slot = learner.chosenUpTo;
  if (proposer.phaseOne.recoverUpTo > slot) return false;
  return proposer.phaseOne.isCovered(slot + 1, p.membership);
}

/** R1: starts a heartbeat round for the waiting reads. Those in progress began too early to confirm them. */
export function startReadRound(p: PaxosState, now: number, out: Outbox): void {
  const { reads, learner } = p;
  if (!p.isLeading || reads.waiting.length === 0 || reads.rounds.length >= READ_ROUNDS) return;
  if (!hasRecovered(p)) return;
  const slot = learner.chosenUpTo;
  sendReadRound(p, now, out);
  reads.ride(p.heartbeats.round, slot, p.membership);
  confirmReads(p, out);
}

export function onHeartbeatAck(
  p: PaxosState,
  from: ReplicaId,
  m: HeartbeatAckMessage,
  now: number,
  out: Outbox,
): void {
  if (!p.isLeading || m.ballot !== p.proposer.ballot) return;
  // This comes first, because it may turn out that the state here is wrong and must not be read.
  onVoice(p, { replica: from, slot: m.digestSlot, digest: m.digest }, now, out);
  const isVoter = p.others.includes(from);
  // A learner's damage must not make the leader take a new ballot.
  p.heartbeats.acknowledge(from, m.round, isVoter ? m : { ...m, damaged: false });
  if (m.leaseUntil !== undefined && p.isLeading && m.round > p.lease.sleptAfter)
    p.lease.add(from, m.leaseUntil);
  confirmReads(p, out);
  renewBallot(p, now, out);
}

/**
 * Answers the reads whose heartbeat round has been acknowledged by a phase-2 quorum. The membership that counts is that
 * of the slot after theirs.
 */
export function confirmReads(p: PaxosState, out: Outbox): void {
  while (p.reads.rounds.length > 0) {
    const { round, slot, membership, requests } = p.reads.rounds[0]!;
    if (!p.heartbeats.isConfirmed(round, membership, p.self)) return;
    p.reads.rounds.shift();
    for (const request of requests) answerRead(p, request, slot, out);
  }
}

function answerRead(p: PaxosState, request: ReadRequest, slot: number, out: Outbox): void {
  const { via, origin, id } = request;
  if (origin === p.self) {
    readReady(p, p.reads.finish(id), slot, out);
    return;
  }
  const { ballot } = p.proposer;
  const { chosenUpTo } = p.learner;
  out.send([via], { kind: "readIndexReply", origin, id, slot, ballot, chosenUpTo });
}

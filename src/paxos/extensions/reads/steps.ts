// The way of a read: its replica asks the leader, and the leader confirms that it still leads and names a slot.
import type { PaxosState } from "../../state.js";
import { onCommitIndex } from "../../steps/learn.js";
import type { ReplicaId, Slot } from "../../terms/ballot.js";
import { makesPhase2Quorum } from "../../terms/membership.js";
import type { ReadIndexMessage, ReadIndexReplyMessage } from "../../terms/message.js";
import type { Outbox } from "../../terms/outbox.js";
import { lastKnowableSlot, noteRead } from "../early-learning/hooks.js";
import { firstHop, nextHop } from "../forwarding/hooks.js";
import { sendReadRound } from "../heartbeats/hooks.js";
import { needsRound, OWN_READ, type ReadRequest } from "./state.js";

/** Beyond so many heartbeat rounds in progress, reads wait for one to end, and share the next. */
const MAX_QUICK_ROUNDS = 4;
/** Behind a busy link, that wait would double their time. So a further round begins this often, in units of T. */
const SLOW_ROUND_INTERVAL = 0.5;
const MAX_ROUNDS = 32;

/** Asks the leader, which may be this replica, for the slot of all new reads. It also repeats late requests. */
export function request(p: PaxosState, now: number, out: Outbox): void {
  const { reads } = p;
  if (reads.attempts.length > 0) reads.retry(now - p.electionMs / 4);
  if (p.isLeading) {
    const id = reads.begin(p.proposer.ballot, p.self, now);
    if (id !== 0) reads.enqueue({ via: p.self, origin: p.self, id });
    return;
  }
  const to = firstHop(p);
  if (to === 0) return;
  const id = reads.begin(p.election.leaderBallot, to, now);
  if (id === 0) return;
  const message: ReadIndexMessage = { kind: "readIndex", origin: p.self, id, hops: 1 };
  out.send([to], reads.sendsPromise ? { ...message, promised: p.acceptor.promised } : message);
}

/** The leader answers the request or queues it for a round. Any other replica relays it towards the leader (E5). */
export function onReadIndex(p: PaxosState, from: ReplicaId, m: ReadIndexMessage, out: Outbox): void {
  if (p.isLeading) {
    noteRead(p);
    const read = { via: from, origin: m.origin, id: m.id };
    if (isConfirmedByOrigin(p, m)) answerRead(p, read, lastKnowableSlot(p), out);
    else p.reads.enqueue(read);
    return;
  }
  const to = nextHop(p, from, m.hops);
  if (to !== 0) out.send([to], { ...m, hops: m.hops + 1 });
}

/**
 * A request that carries the promise of its origin says as much as an acknowledged heartbeat would. If the origin and
 * the leader are a phase-2 quorum, any higher ballot needs a promise from one of them, and neither had given it when
 * the reads began. So the leader needs no round (R8).
 */
function isConfirmedByOrigin(p: PaxosState, { origin, id, promised }: ReadIndexMessage): boolean {
  if (promised === undefined || promised > p.proposer.ballot) return false;
  if (needsRound(id) || !hasRecovered(p)) return false;
  const { membership } = p;
  const confirming = membership.voters.filter((voter) => voter === p.self || voter === origin);
  return makesPhase2Quorum(membership, confirming.length);
}

/**
 * A new leader's `chosenUpTo` may lack values that an earlier leader has got chosen. It has them all once every slot
 * that the promises report is chosen, and a phase-1 quorum covers the next slot. Only then may it answer reads (R1).
 */
export function hasRecovered(p: PaxosState): boolean {
  const { learner, proposer } = p;
  const slot = learner.chosenUpTo;
  if (proposer.phaseOne.recoverUpTo > slot) return false;
  return proposer.phaseOne.isCovered(slot + 1, p.membership);
}

/** Starts a heartbeat round for the waiting reads. The rounds in progress began too early to confirm them (R1). */
export function startRound(p: PaxosState, now: number, out: Outbox): void {
  const { reads } = p;
  if (!p.isLeading || reads.waiting.length === 0 || !mayStartRound(p, now)) return;
  if (!hasRecovered(p)) return;
  noteRead(p);
  const slot = lastKnowableSlot(p);
  sendReadRound(p, now, out);
  reads.ride(p.heartbeats.round, slot, p.membership);
  // The leader may be a quorum by itself.
  confirmReads(p, out);
}

function mayStartRound({ reads, heartbeats, electionMs }: PaxosState, now: number): boolean {
  if (reads.rounds.length < MAX_QUICK_ROUNDS) return true;
  const lastSentAt = heartbeats.sentAt(reads.rounds.at(-1)!.round) ?? Number.NEGATIVE_INFINITY;
  return reads.rounds.length < MAX_ROUNDS && now - lastSentAt >= SLOW_ROUND_INTERVAL * electionMs;
}

/** Answers the reads whose round a phase-2 quorum has acknowledged, among the voters of the slot after theirs (R1). */
export function confirmReads(p: PaxosState, out: Outbox): void {
  while (p.reads.rounds.length > 0) {
    const { round, slot, membership, requests } = p.reads.rounds[0]!;
    if (!p.heartbeats.isConfirmed(round, membership, p.self)) return;
    p.reads.rounds.shift();
    for (const read of requests) answerRead(p, read, slot, out);
  }
}

/** At the leader: tells the origin of a request that its reads may be answered from the state after `slot`. */
export function answerRead(p: PaxosState, request: ReadRequest, slot: Slot, out: Outbox): void {
  const { via, origin, id } = request;
  // The slot may never be chosen at this ballot, and then the reader could wait for it for ever (R9).
  if (slot > p.learner.chosenUpTo) {
    p.reads.hold(request, slot);
    return;
  }
  if (origin === p.self) {
    finishReads(p, id, slot, out);
    return;
  }
  const { ballot } = p.proposer;
  const { chosenUpTo } = p.learner;
  out.send([via], { kind: "readIndexReply", origin, id, slot, ballot, chosenUpTo });
}

/** At the end of every turn: answers the confirmed requests whose slots have been chosen meanwhile (R9). */
export function answerHeld(p: PaxosState, out: Outbox): void {
  if (p.reads.held.length === 0) return;
  for (const { request, slot } of p.reads.takeHeld(p.learner.chosenUpTo)) answerRead(p, request, slot, out);
}

export function onReadIndexReply(
  p: PaxosState,
  from: ReplicaId,
  m: ReadIndexReplyMessage,
  now: number,
  out: Outbox,
): void {
  onCommitIndex(p, from, m, now, out);
  if (m.origin === p.self) finishReads(p, m.id, m.slot, out);
  else if (p.election.linked.has(m.origin)) out.send([m.origin], m);
}

/** The request `requestId` is answered. The program may serve its reads once it has executed `slot`. */
function finishReads(p: PaxosState, requestId: number, slot: Slot, out: Outbox): void {
  for (const id of p.reads.finish(requestId)) {
    if (id === OWN_READ) p.damage.ownReadSlot = slot;
    else out.notices.push({ kind: "readReady", id, slot });
  }
}

// How a replica answers a leader or candidate: promise, accept, acknowledge heartbeats. The outbox makes sure that
// promises and votes are on disk before the answers are sent (S13).

import type { PaxosState } from "../state.js";
import { type ReplicaId, replicaOf, type Slot } from "../terms/ballot.js";
import type {
  AcceptMessage,
  HeartbeatAckMessage,
  HeartbeatMessage,
  PrepareMessage,
  StateDigest,
} from "../terms/message.js";
import type { Outbox } from "../terms/outbox.js";
import { onVoices } from "./diverging.js";
import { onWatermark } from "./learning.js";
import { grantLease, isBarred } from "./leasing.js";
import { notePromise, promiseInFlightTo } from "./stalls.js";
import { stopLeading } from "./stepping-down.js";
import { voidsByHeartbeat } from "./voiding.js";

export function onPrepare(p: PaxosState, from: ReplicaId, m: PrepareMessage, now: number, out: Outbox): void {
  if (replicaOf(m.ballot) !== from) return;
  p.election.see(m.ballot);
  if (m.released !== undefined) p.grant.release(m.released);
  // The candidate asks again, and gets its promise when the grant has ended.
  if (isBarred(p, m.ballot, now)) return;
  const before = p.acceptor.promised;
  if (!p.acceptor.prepare(m.ballot)) {
    out.send([from], { kind: "reject", ballot: m.ballot, promised: p.acceptor.promised });
    return;
  }
  if (p.acceptor.promised !== before) {
    promiseElsewhere(p, now, out);
    p.election.support(now);
  }
  if (promiseInFlightTo(p, now) === from) return;
  const { chosenUpTo, compactedUpTo, above } = p.learner;
  const parts = p.acceptor.promiseParts(m.ballot, m.fromSlot, chosenUpTo, compactedUpTo, above, p.sizes);
  notePromise(p, parts, now);
  for (const part of parts) {
    out.sendAfterSync([from], part);
  }
}

/** This replica has just promised another replica's ballot. Make the promise durable and stop leading (P6). */
function promiseElsewhere(p: PaxosState, now: number, out: Outbox): void {
  out.promise = p.acceptor.promised;
  if (p.proposer.phase !== "idle") stopLeading(p, now, false);
}

export function onAccept(p: PaxosState, from: ReplicaId, m: AcceptMessage, now: number, out: Outbox): void {
  if (replicaOf(m.ballot) !== from || isBarred(p, m.ballot, now)) return;
  const before = p.acceptor.promised;
  if (!p.acceptor.admits(m.ballot)) {
    out.send([from], { kind: "reject", ballot: m.ballot, promised: p.acceptor.promised });
    return;
  }
  // If a vote is stored, its log record is also a promise (A3). But if all these slots are known to be chosen, no vote
  // is stored, so the promise must be saved by itself.
  if (p.acceptor.promised !== before) promiseElsewhere(p, now, out);
  p.election.hear(from, m.ballot);
  for (let i = 0; i < m.values.length; i += 1) {
    const slot = m.firstSlot + i;
    const value = m.values[i]!;
    if (p.learner.isChosen(slot)) continue;
    if (p.acceptor.vote(slot, m.ballot, value)) {
      out.records.push({ kind: "accepted", slot, ballot: m.ballot, value });
    }
  }
  onWatermark(p, from, m.ballot, m.chosenUpTo, now + p.heartbeatMs, out);
  const upTo = p.contiguousAt(m.ballot);
  const slots: Slot[] = [];
  for (let slot = Math.max(upTo + 1, m.firstSlot); slot < m.firstSlot + m.values.length; slot += 1) {
    slots.push(slot);
  }
  out.sendAfterSync([from], { kind: "accepted", ballot: m.ballot, upTo, slots });
}

/** The slot of the digest that `replica` sent; undefined if it sent none. */
function slotOfVoice(voices: readonly StateDigest[], replica: ReplicaId): Slot | undefined {
  for (const voice of voices) if (voice.replica === replica) return voice.slot;
  return undefined;
}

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
    stopLeading(p, now, false);
  }
  p.election.hear(from, m.ballot);
  if (m.quorumConnected && m.ballot === p.election.leaderBallot) p.election.hearConnected(now);
  onWatermark(p, from, m.ballot, m.chosenUpTo, now + p.heartbeatMs, out);
  onVoices(p, m.digests, now, out);
  p.diskSpace.isQuorumFull = m.full;
  // R3: it ignores this leader's values, so the leader must not count on it, as a voter or as its successor.
  const waitsToVote = isBarred(p, m.ballot, now);
  if (waitsToVote) return;
  const damaged = voidsByHeartbeat(p, m, out);
  const own = p.digests.of(p.self, slotOfVoice(m.digests, from));
  const ack: HeartbeatAckMessage = {
    kind: "heartbeatAck",
    ballot: m.ballot,
    round: m.round,
    syncedUpTo: p.durability.durableUpTo,
    digestSlot: own?.slot ?? 0,
    digest: own?.digest ?? 0,
    damaged,
    full: p.diskSpace.isFull,
  };
  const leaseUntil = grantLease(p, m, now, out);
  out.send([from], leaseUntil === null ? ack : { ...ack, leaseUntil });
}

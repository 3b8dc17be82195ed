// Phase 1 of Multi-Paxos: becoming the leader. A candidate takes a new ballot, and asks the acceptors to promise that
// they will reject all lower ballots. Each promise also reports what its acceptor knows: the slots up to its
// `chosenUpTo` are chosen, and these are its votes in the later slots. Once a quorum has promised, the candidate leads.
//
// One `prepare` asks about all slots from some slot on. So phase 1 runs once for a ballot, and not once for each
// command (S8). Source: "Paxos Made Simple", section 3.
import { assert } from "../../base/assert.js";
import * as flowControl from "../extensions/flow-control/hooks.js";
import * as heartbeats from "../extensions/heartbeats/hooks.js";
import * as leases from "../extensions/leases/hooks.js";
import * as stalls from "../extensions/stalls/hooks.js";
import type { PaxosState } from "../state.js";
import {
  type Ballot,
  ballotAbove,
  LAST_SLOT,
  NO_BALLOT,
  type ReplicaId,
  replicaOf,
  type Slot,
} from "../terms/ballot.js";
import type { PrepareMessage, PromiseMessage, RejectMessage } from "../terms/message.js";
import type { Outbox } from "../terms/outbox.js";
import { catchUpFrom } from "./learn.js";
import { saveHigherPromise, stepDown } from "./step-down.js";

/**
 * Phase 1a, at the candidate. The election calls this when no leader is heard. The candidate takes a ballot above every
 * ballot that it has seen, and prepares it for all slots above its `chosenUpTo` (P2). Only leases use `released`.
 */
export function startPrepare(p: PaxosState, now: number, out: Outbox, released: Ballot = NO_BALLOT): void {
  if (p.proposer.phase !== "idle") stepDown(p, now, "later");
  const highest = Math.max(p.election.highestSeen, p.acceptor.promised, p.proposer.ballot);
  const ballot = ballotAbove(highest, p.self);
  // The candidate is an acceptor too, and promises its own ballot first. The `prepare` message is sent only once that
  // promise is on disk, so the candidate cannot take the same ballot again after a crash, and propose other values with
  // it (P1).
  const hasPromised = p.acceptor.prepare(ballot);
  assert(hasPromised, "this replica's ballot is above every promise it has made");
  out.promise = ballot;
  p.election.beginCandidacy(ballot);
  p.proposer.prepare(ballot, p.learner.chosenUpTo + 1, out.turn, now);
  p.proposer.released = released;
  sendPrepare(p, p.others, now, out);
}

export function sendPrepare(p: PaxosState, to: readonly ReplicaId[], now: number, out: Outbox): void {
  const { ballot, firstSlot, released } = p.proposer;
  p.proposer.preparedAt = now;
  const prepare: PrepareMessage = { kind: "prepare", ballot, fromSlot: firstSlot };
  if (to.length > 0) out.sendAfterSync(to, released === NO_BALLOT ? prepare : { ...prepare, released });
}

/** Phase 1b, at an acceptor: promises the ballot and reports its votes, unless it has promised a higher one (A1). */
export function onPrepare(p: PaxosState, from: ReplicaId, m: PrepareMessage, now: number, out: Outbox): void {
  // Only the owner of a ballot may use it.
  if (replicaOf(m.ballot) !== from) return;
  p.election.see(m.ballot);
  // Ignoring a prepare is always safe. An acceptor does so while it has granted a lease to another leader; the
  // candidate retries (R3).
  if (!leases.admitPrepare(p, m, now)) return;
  const before = p.acceptor.promised;
  const hasPromised = p.acceptor.prepare(m.ballot);
  if (!hasPromised) {
    out.send([from], { kind: "reject", ballot: m.ballot, promised: p.acceptor.promised });
    return;
  }
  if (p.acceptor.promised !== before) {
    saveHigherPromise(p, now, out);
    p.election.support(now);
  }
  // If the answer to an earlier copy of this prepare is still on a slow link, a second answer would only delay it (P7).
  if (stalls.promiseInFlightTo(p, now) === from) return;
  const parts = promiseOf(p, m.ballot, m.fromSlot);
  stalls.notePromise(p, parts, now);
  // The candidate will rely on this promise, so it must survive a crash before it is sent (S13).
  for (const part of parts) out.sendAfterSync([from], part);
}

/**
 * This replica's promise for `ballot`, with its votes from `fromSlot` on. A value that it knows to be chosen above
 * `chosenUpTo` is reported as a vote too, so that slot never looks empty. A long promise is split into several
 * messages, each for a range of slots (S9).
 */
function promiseOf(p: PaxosState, ballot: Ballot, fromSlot: Slot): PromiseMessage[] {
  const { chosenUpTo, compactedUpTo, above: chosenAfterGap } = p.learner;
  return p.acceptor.promiseParts(ballot, fromSlot, chosenUpTo, compactedUpTo, chosenAfterGap, p.sizes);
}

/** At the candidate: collects a promise. A leader still collects them, in case some slot lacks a quorum (P3). */
export function onPromise(p: PaxosState, from: ReplicaId, m: PromiseMessage, now: number, out: Outbox): void {
  if (p.proposer.phase === "idle" || m.ballot !== p.proposer.ballot) return;
  p.proposer.phaseOne.add(from, m);
  // A promise has no values for the slots that it reports as chosen. If this replica lacks them, it asks now (L4).
  catchUpFrom(p, from, m.chosenUpTo, now);
  leadIfPromised(p, now, out);
}

/** The writes of all turns up to `turn` are on disk. From then on, the candidate's own promise counts (P1). */
export function countOwnPromise(p: PaxosState, turn: number, now: number, out: Outbox): void {
  const { phase, promiseTurn, ballot, firstSlot, phaseOne } = p.proposer;
  if (phase !== "preparing" || promiseTurn > turn || p.acceptor.promised !== ballot) return;
  for (const part of promiseOf(p, ballot, firstSlot)) phaseOne.add(p.self, part);
  leadIfPromised(p, now, out);
}

/**
 * The candidate leads once a quorum has reported on all slots from some slot on; `LAST_SLOT` stands for infinity. An
 * earlier slot may still lack a quorum, if a promise reports it as chosen or a part is missing. So phase 2 checks each
 * of those slots, beginning at the end of this turn (`recover`).
 */
function leadIfPromised(p: PaxosState, now: number, out: Outbox): void {
  const { proposer } = p;
  if (proposer.phase !== "preparing" || p.acceptor.promised !== proposer.ballot) return;
  if (!proposer.phaseOne.isCovered(LAST_SLOT, p.membership)) return;
  proposer.phase = "leading";
  proposer.startedAt = now;
  p.election.lead(proposer.ballot);
  flowControl.start(p);
  heartbeats.start(p, now, out);
}

/** An acceptor has promised a higher ballot, so this ballot might not get a quorum again, and is given up (P6, S11). */
export function onReject(p: PaxosState, m: RejectMessage, now: number): void {
  p.election.see(m.promised);
  if (p.proposer.phase === "idle" || m.ballot !== p.proposer.ballot || m.promised <= m.ballot) return;
  // The higher ballot may belong to a candidate that has died since, so a rejected leader retries soon. A rejected
  // candidate waits longer, or two candidates would keep outbidding each other.
  stepDown(p, now, p.proposer.phase === "leading" ? "soon" : "later");
}

/** Too few promises say anything about `slot`, perhaps because a message was lost. So the leader asks again (P3). */
export function prepareAgain(p: PaxosState, slot: Slot, now: number, out: Outbox): void {
  if (now - p.proposer.preparedAt >= 4 * p.heartbeatMs) prepareMissing(p, slot, now, out);
}

/** Sends `prepare` to the connected acceptors that have not reported on `slot`. Returns whether there were any. */
export function prepareMissing(p: PaxosState, slot: Slot, now: number, out: Outbox): boolean {
  const { proposer, election } = p;
  const missing = p.others.filter(
    (peer) => election.linked.has(peer) && !proposer.phaseOne.hasCovered(peer, slot),
  );
  if (missing.length > 0) sendPrepare(p, missing, now, out);
  return missing.length > 0;
}

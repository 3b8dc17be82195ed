// What a leader does with its slots: recover them one by one (P3), propose new commands (P4, P5), count votes (L1), and
// send again what was lost (P7).

import { SLOWEST_BYTES_PER_MS } from "../extensions/flow-control/retransmit-timeout.js";
import type { Caller, Proposal } from "../roles/proposer.js";
import type { PaxosState } from "../state.js";
import type { ReplicaId, Slot } from "../terms/ballot.js";
import type { Period } from "../terms/membership.js";
import type { AcceptedMessage } from "../terms/message.js";
import type { Outbox } from "../terms/outbox.js";
import { NOOP, type Value } from "../terms/value.js";
import { onOwnPromiseSynced, sendPrepare, startPrepare, transfer } from "./leadership.js";
import { advance, markChosen } from "./learning.js";
import { isWitness } from "./witnessing.js";

/**
 * Busy disks differ somewhat by chance. A disk that is this many times slower than another has a problem of its own.
 */
const MUCH_SLOWER = 4;

/** Proposes and sends everything that may be proposed at the moment, with a single `accept` for neighbouring slots. */
export function proposeWaiting(p: PaxosState, now: number, out: Outbox): void {
  if (!p.isLeading) return;
  const isChanging = hasOwn(p.proposer) || p.memberships.isPending(p.learner.chosenUpTo);
  if (p.proposer.isWaiting || isChanging || p.proposer.phaseOne.recoverUpTo > p.learner.chosenUpTo) {
    const fresh: Proposal[] = [];
    recover(p, now, out, fresh);
    if (hasOwn(p.proposer)) proposeOwn(p, now, out, fresh);
    while (p.proposer.isWaiting) {
      const slot = freeSlot(p);
      if (slot === 0) break;
      const { value, callers } = p.proposer.takeBatch(p.self, p.sizes);
      fresh.push(propose(p, slot, value, callers, now, out));
    }
    if (isChanging) fillUp(p, now, fresh, out);
    sendFresh(p, fresh, out);
  }
  if (p.memberships.next !== null) prepareNewest(p, p.memberships.next, now, out);
  for (const peer of p.others) {
    if (!p.flows.to(peer).isBehind) continue;
    if (p.witness.getsValues || !isWitness(p, peer)) sendMissing(p, peer, now, out);
  }
}

function hasOwn({ change, roster }: PaxosState["proposer"]): boolean {
  return change !== null || roster !== null;
}

/** A change of the membership and a roster each take a slot of their own. */
function proposeOwn(p: PaxosState, now: number, out: Outbox, fresh: Proposal[]): void {
  for (const kind of ["change", "roster"] as const) {
    const value = p.proposer[kind];
    const slot = value === null ? 0 : freeSlot(p);
    if (value === null || slot === 0) continue;
    p.proposer[kind] = null;
    fresh.push(propose(p, slot, value, [], now, out));
  }
}

/**
 * V2: a new membership begins alpha slots after the change, so these are filled with no-ops if there are no commands
 * for them.
 */
function fillUp(p: PaxosState, now: number, fresh: Proposal[], out: Outbox): void {
  const { memberships, learner } = p;
  if (!memberships.isPending(learner.chosenUpTo)) return;
  const { from } = memberships.newest;
  for (let slot = freeSlot(p); slot > 0 && slot < from; slot = freeSlot(p)) {
    fresh.push(propose(p, slot, NOOP, [], now, out));
  }
}

/**
 * V2: the promises for this ballot may not be enough for the newest membership, so its voters are asked, too: at once,
 * because new commands will soon need them.
 */
function prepareNewest(p: PaxosState, { from, membership }: Period, now: number, out: Outbox): void {
  const { proposer, learner } = p;
  if (proposer.coveredFrom === from) return;
  const slot = Math.max(from, learner.chosenUpTo + 1);
  if (proposer.phaseOne.isCovered(slot, membership)) proposer.coveredFrom = from;
  else if (proposer.askedFrom === from) prepareAgain(p, slot, now, out);
  else if (prepareMissing(p, slot, now, out)) proposer.askedFrom = from;
}

/**
 * The next slot for a new command; 0 if none may be proposed yet (P4, P5). Slots known to be chosen are skipped: if the
 * leader proposed there, it would later announce them as chosen at its own ballot, and followers would take the wrong
 * value (L2).
 */
function freeSlot(p: PaxosState): Slot {
  const { learner, proposer, memberships } = p;
  let slot = proposer.freeFrom(learner.chosenUpTo);
  while (learner.isChosen(slot)) slot += 1;
  if (!memberships.mayPropose(slot, learner.chosenUpTo)) return 0;
  if (!p.flows.keepUp(memberships.of(slot, learner.chosenUpTo), proposer.nextBytes)) return 0;
  return proposer.mayProposeNew(slot, memberships, learner.chosenUpTo) ? slot : 0;
}

/**
 * Sends `prepare` again to the replicas whose promise does not cover `slot`: the message was lost, or they were not
 * connected. Late promises still count (P3).
 */
function prepareAgain(p: PaxosState, slot: Slot, now: number, out: Outbox): void {
  if (now - p.proposer.preparedAt >= 4 * p.heartbeatMs) prepareMissing(p, slot, now, out);
}

/** Returns whether there was anybody to ask. */
function prepareMissing(p: PaxosState, slot: Slot, now: number, out: Outbox): boolean {
  const { proposer, election } = p;
  const missing = p.others.filter(
    (peer) => election.linked.has(peer) && !proposer.phaseOne.hasCovered(peer, slot),
  );
  if (missing.length > 0) sendPrepare(p, missing, now, out);
  return missing.length > 0;
}

/**
 * P3, for the slots reported in promises: a value that may already be chosen is proposed again, and gaps are filled
 * with no-ops (S7).
 */
function recover(p: PaxosState, now: number, out: Outbox, fresh: Proposal[]): void {
  const { learner, proposer, memberships } = p;
  const { phaseOne } = proposer;
  const askUntil = proposer.startedAt + p.electionMs;
  let stuckAt = 0;
  for (let slot = learner.chosenUpTo + 1; slot <= phaseOne.recoverUpTo; slot += 1) {
    if (!memberships.mayPropose(slot, learner.chosenUpTo)) break;
    if (proposer.inFlight.has(slot) || learner.isChosen(slot)) continue;
    // Another replica says that the slot is chosen. We first ask for the value, and propose only if nobody who answers
    // has it (F21).
    if (slot <= phaseOne.chosenUpTo && now < askUntil && p.election.linked.has(phaseOne.chosenBy)) continue;
    const value = proposer.recovered(slot, memberships, learner.chosenUpTo);
    const membership = memberships.of(slot, learner.chosenUpTo);
    if (value !== undefined && !p.flows.keepUp(membership, value.length)) break;
    if (value !== undefined) fresh.push(propose(p, slot, value, [], now, out));
    else if (stuckAt === 0) stuckAt = slot;
  }
  if (stuckAt !== 0) prepareAgain(p, stuckAt, now, out);
}

function propose(
  p: PaxosState,
  slot: Slot,
  value: Value,
  callers: readonly Caller[],
  now: number,
  out: Outbox,
): Proposal {
  const { ballot } = p.proposer;
  p.proposer.propose(slot, value, callers, out.turn, now);
  p.flows.propose(slot, out.turn, value.length, p.heartbeats.round, now);
  p.acceptor.vote(slot, ballot, value);
  out.records.push({ kind: "accepted", slot, ballot, value });
  return p.proposer.inFlight.get(slot)!;
}

/** Followers with room for all the proposals share one message, which is encoded only once. */
function sendFresh(p: PaxosState, fresh: readonly Proposal[], out: Outbox): void {
  if (fresh.length === 0) return;
  p.heartbeats.announcedUpTo = p.learner.chosenUpTo;
  const all = p.others.filter((peer) => p.flows.to(peer).fresh === fresh.length);
  sendAccepts(p, all, fresh, out);
  for (const peer of p.others) {
    const flow = p.flows.to(peer);
    if (flow.fresh < fresh.length) sendAccepts(p, [peer], fresh.slice(0, flow.fresh), out);
    flow.fresh = 0;
  }
}

/**
 * P7: sends `peer` the proposals that it has not acknowledged and that are not on their way, as far as there is room.
 */
function sendMissing(p: PaxosState, peer: ReplicaId, now: number, out: Outbox): void {
  const flow = p.flows.to(peer);
  const { inFlight } = p.proposer;
  const missing: Proposal[] = [];
  flow.isBehind = false;
  for (const slot of [...inFlight.keys()].sort((a, b) => a - b)) {
    const proposal = inFlight.get(slot)!;
    if (proposal.votes.includes(peer) || flow.has(slot)) continue;
    if (!flow.take(slot, proposal.value.length, p.heartbeats.round, now)) break;
    missing.push(proposal);
  }
  sendAccepts(p, [peer], missing, out);
}

function sendAccepts(
  p: PaxosState,
  to: readonly ReplicaId[],
  proposals: readonly Proposal[],
  out: Outbox,
): void {
  if (to.length === 0) return;
  let values: Value[] = [];
  let firstSlot = 0;
  let bytes = 0;
  const flush = (): void => {
    if (values.length === 0) return;
    const { ballot } = p.proposer;
    out.send(to, { kind: "accept", ballot, firstSlot, values, chosenUpTo: p.learner.chosenUpTo });
    values = [];
    bytes = 0;
  };
  for (const { slot, value } of proposals) {
    if (slot !== firstSlot + values.length || bytes + value.length > p.sizes.acceptBytes) flush();
    if (values.length === 0) firstSlot = slot;
    values.push(value);
    bytes += value.length;
  }
  flush();
}

export function onAccepted(
  p: PaxosState,
  from: ReplicaId,
  m: AcceptedMessage,
  now: number,
  out: Outbox,
): void {
  if (!p.isLeading || m.ballot !== p.proposer.ballot) return;
  p.flows.others.get(from)?.acknowledged(m.upTo, m.slots, now);
  for (const proposal of p.proposer.inFlight.values()) {
    if (proposal.slot <= m.upTo || m.slots.includes(proposal.slot)) count(p, proposal, from);
  }
  advance(p, out);
}

function count(p: PaxosState, proposal: Proposal, voter: ReplicaId): void {
  if (p.proposer.count(proposal, voter, p.memberships, p.learner.chosenUpTo)) {
    markChosen(p, proposal.slot, proposal.value);
  }
}

/** Everything up to `turn` is on disk, so this replica's own votes and promise count (P1, P8). */
export function onSynced(p: PaxosState, turn: number, now: number, out: Outbox): void {
  p.durability.synced(turn);
  if (p.grant.unsyncedTurn <= turn) p.grant.unsyncedTurn = 0;
  if (p.proposer.phase === "preparing" && p.proposer.promiseTurn <= turn) onOwnPromiseSynced(p, now, out);
  if (!p.isLeading) return;
  p.flows.own.synced(turn, now);
  for (const proposal of p.proposer.inFlight.values()) {
    if (proposal.turn <= turn) count(p, proposal, p.self);
  }
  advance(p, out);
}

/**
 * Looks for proposals that take too long. Those that a follower should have acknowledged by now count as lost (P7). If
 * a proposal is on the leader's own disk but is still not chosen, the leader prepares again with a new ballot, and if
 * that does not help, hands over.
 */
export function watchProposals(p: PaxosState, now: number, out: Outbox): void {
  if (!p.isLeading) return;
  for (const peer of p.others) {
    p.flows.to(peer).loseLate(p.heartbeats.acked.get(peer) ?? 0, 4 * p.heartbeatMs, now);
  }
  if (p.flows.own.age(now) > 4 * p.electionMs) onSlowDisk(p, now, out);
  if (!p.isLeading || p.proposer.inFlight.size === 0) return;
  let oldest: Proposal | undefined;
  for (const proposal of p.proposer.inFlight.values()) {
    if (oldest === undefined || proposal.proposedAt < oldest.proposedAt) oldest = proposal;
  }
  const { proposedAt, value, votes } = oldest!;
  const timeout = 4 * p.electionMs + value.length / SLOWEST_BYTES_PER_MS;
  if (now - proposedAt <= timeout || !votes.includes(p.self)) return;
  const isOnItsWay = p.others.some(
    (peer) => !votes.includes(peer) && now - p.flows.to(peer).movedAt <= timeout,
  );
  if (!isOnItsWay) giveUpOn(p, oldest!, now, out);
}

/**
 * The others can form a quorum without this replica's vote until too much is waiting for its disk. Then the leader
 * hands over, but only to a replica with a much faster disk. If all disks are slow, a new leader would not help, and
 * would have to propose everything again.
 */
function onSlowDisk(p: PaxosState, now: number, out: Outbox): void {
  const { own } = p.flows;
  const { slot } = own.parcels[0]!;
  const text = `the disk of this leader is too slow: it is still writing slot ${slot}`;
  const quickest = !own.isFull ? 0 : quickestDisk(p, own.age(now) / MUCH_SLOWER, now);
  if (quickest !== 0 && transfer(p, quickest, now, out)) {
    out.notices.push({ kind: "alarm", text: `${text}; another voter takes over the leadership` });
  } else if (p.flowControl.slowDiskSlot !== slot && !p.diskSpace.isFull) {
    p.flowControl.slowDiskSlot = slot;
    out.notices.push({ kind: "alarm", text: `${text}; check that disk, and what else writes to it` });
  }
}

/** The connected replica with the fastest disk, if it takes less than `ms`; otherwise 0. */
function quickestDisk(p: PaxosState, ms: number, now: number): ReplicaId {
  let quickest: ReplicaId = 0;
  let least = ms;
  for (const peer of p.others) {
    const flow = p.flows.to(peer);
    const delay = Math.max(flow.lately, flow.age(now));
    if (delay >= least || !p.election.linked.has(peer) || isWitness(p, peer)) continue;
    quickest = peer;
    least = delay;
  }
  return quickest;
}

function giveUpOn(p: PaxosState, oldest: Proposal, now: number, out: Outbox): void {
  const text = `no quorum for slot ${oldest.slot}`;
  const votes = [...oldest.votes];
  if (p.flowControl.retriedAtSlot !== p.learner.chosenUpTo) {
    p.flowControl.retriedAtSlot = p.learner.chosenUpTo;
    out.notices.push({ kind: "alarm", text: `${text}; retrying with a higher ballot`, votes });
    startPrepare(p, now, out);
    return;
  }
  p.flowControl.retriedAtSlot = -1;
  out.notices.push({ kind: "alarm", text: `${text}; another voter takes over the leadership`, votes });
  if (!transfer(p, 0, now, out)) startPrepare(p, now, out);
}

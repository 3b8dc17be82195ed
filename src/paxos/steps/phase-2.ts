// Phase 2 of Multi-Paxos: getting values chosen. The leader proposes a value in a slot, the acceptors vote for it, and
// the value is chosen once a quorum has voted at the leader's ballot. A new leader first recovers the slots that
// earlier leaders have left open. After that, a command costs only this one round trip (S10). Source: "Paxos Made
// Simple", section 3.
import * as earlyLearning from "../extensions/early-learning/hooks.js";
import * as flowControl from "../extensions/flow-control/hooks.js";
import * as heartbeats from "../extensions/heartbeats/hooks.js";
import * as leases from "../extensions/leases/hooks.js";
import * as reconfiguration from "../extensions/reconfiguration/hooks.js";
import type { Caller, Proposal } from "../roles/proposer.js";
import type { PaxosState } from "../state.js";
import { type ReplicaId, replicaOf, type Slot } from "../terms/ballot.js";
import type { AcceptedMessage, AcceptMessage } from "../terms/message.js";
import type { Outbox } from "../terms/outbox.js";
import type { Value } from "../terms/value.js";
import { advance, markChosen, onCommitIndex } from "./learn.js";
import { prepareAgain } from "./phase-1.js";
import { saveHigherPromise } from "./step-down.js";

/** A caller is a replica that has forwarded a command and awaits its result. Recovered values have no callers. */
const NO_CALLERS: readonly Caller[] = [];

/** Phase 2a, at the leader, at the end of every turn: proposes all that may be proposed now, and sends it. */
export function proposeWaiting(p: PaxosState, now: number, out: Outbox): void {
  if (!p.isLeading) return;
  const proposals: Proposal[] = [];
  recover(p, proposals, now, out);
  proposeNew(p, proposals, now, out);
  if (proposals.length === 0) return;
  heartbeats.noteCommitIndexSent(p);
  // Usually all voters get all proposals. A slow voter gets only the first ones now, and the rest later (P7).
  for (const { to, count } of flowControl.takeRecipients(p, proposals.length)) {
    sendAccepts(p, to, proposals.slice(0, count), out);
  }
  earlyLearning.sendOwnVotes(p, proposals, out);
}

/**
 * Completes the slots that earlier leaders have left open, up to the highest slot in the promises (P3). In a slot with
 * votes, the leader proposes the value of the highest vote again, because it may be chosen. A slot that a quorum covers
 * without reporting a vote is a gap. Later slots cannot be executed before it, so the leader fills it with a no-op
 * (S7).
 */
function recover(p: PaxosState, proposals: Proposal[], now: number, out: Outbox): void {
  const { learner, proposer, memberships } = p;
  const { chosenUpTo } = learner;
  let firstUncovered: Slot | null = null;
  for (let slot = chosenUpTo + 1; slot <= proposer.phaseOne.recoverUpTo; slot += 1) {
    // As in the paper, a change of the acceptors that is chosen in slot i applies from slot i + alpha on. So the leader
    // stays within alpha slots of `chosenUpTo`, where it knows the acceptors. A later turn goes on from here (P5).
    if (!memberships.mayPropose(slot, chosenUpTo)) break;
    // A slot gets one value at a ballot. A late promise does not change it, since the first quorum has made it safe.
    if (proposer.inFlight.has(slot)) continue;
    if (learner.isChosen(slot) || awaitsChosenValue(p, slot, now)) continue;
    const value = proposer.phaseOne.valueToPropose(slot, memberships.of(slot, chosenUpTo));
    if (value === undefined) {
      firstUncovered ??= slot;
      continue;
    }
    if (!flowControl.hasRoom(p, slot, value.length)) break;
    proposals.push(propose(p, slot, value, NO_CALLERS, now, out));
  }
  if (firstUncovered !== null) prepareAgain(p, firstUncovered, now, out);
}

/**
 * Whether a promise has reported `slot` as chosen, and the leader still expects to fetch its value (L4). Waiting only
 * saves work, so it ends after an election timeout: the only replica with the value may have died (F21). The leader
 * then recovers the slot like any other, from a quorum that still has its votes there.
 */
function awaitsChosenValue(p: PaxosState, slot: Slot, now: number): boolean {
  const { phaseOne, startedAt } = p.proposer;
  const waitUntil = startedAt + p.electionMs;
  return slot <= phaseOne.chosenUpTo && now < waitUntil && p.election.linked.has(phaseOne.chosenBy);
}

/**
 * A quorum has reported no votes above the recovered slots, so the leader may propose any value there, at once (P4).
 */
function proposeNew(p: PaxosState, proposals: Proposal[], now: number, out: Outbox): void {
  const { proposer } = p;
  while (proposer.isWaiting || reconfiguration.isUnderWay(p)) {
    const slot = freeSlot(p);
    if (slot === null) return;
    const membershipValue = reconfiguration.takeValue(p, slot);
    if (membershipValue !== null) {
      proposals.push(propose(p, slot, membershipValue, NO_CALLERS, now, out));
    } else if (proposer.isWaiting) {
      // The commands that wait in the queue share one slot.
      const { value, callers } = proposer.takeBatch(p.self, p.sizes, p.flowControl.slotLimit);
      proposals.push(propose(p, slot, value, callers, now, out));
    } else {
      return;
    }
  }
}

/** The slot for the next new value; null if the leader may not propose one yet (P4, P5). */
function freeSlot(p: PaxosState): Slot | null {
  const { learner, proposer, memberships } = p;
  let slot = proposer.freeFrom(learner.chosenUpTo);
  // A leader that has been replaced may have learned of slots that its successor got chosen. It must not propose
  // another value there, or its followers would learn that wrong value (`onCommitIndex` in learn.ts says why; L2).
  while (learner.isChosen(slot)) slot += 1;
  if (!memberships.mayPropose(slot, learner.chosenUpTo)) return null;
  if (!flowControl.hasRoom(p, slot, proposer.nextBytes)) return null;
  return proposer.mayProposeNew(slot, memberships, learner.chosenUpTo) ? slot : null;
}

/** Opens a proposal. The leader is an acceptor too, so it votes, and writes its vote while `accept` travels (P8). */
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
  flowControl.noteProposal(p, slot, value, out.turn, now);
  // This vote needs no check: if the leader's acceptor had promised a higher ballot, it would no longer lead.
  p.acceptor.vote(slot, ballot, value);
  out.records.push({ kind: "accepted", slot, ballot, value });
  return p.proposer.inFlight.get(slot)!;
}

/** Sends proposals, with one `accept` for neighbouring slots. Each message also carries the commit index (L2). */
export function sendAccepts(
  p: PaxosState,
  to: readonly ReplicaId[],
  proposals: readonly Proposal[],
  out: Outbox,
): void {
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

/** Phase 2b, at an acceptor: votes for the values, unless it has promised a higher ballot (A2). */
export function onAccept(p: PaxosState, from: ReplicaId, m: AcceptMessage, now: number, out: Outbox): void {
  if (replicaOf(m.ballot) !== from) return;
  if (leases.isBarred(p, m.ballot, now)) return;
  // To accept at a ballot is also to promise it, so `admits` may raise the promise (A3).
  const before = p.acceptor.promised;
  if (!p.acceptor.admits(m.ballot)) {
    out.send([from], { kind: "reject", ballot: m.ballot, promised: p.acceptor.promised });
    return;
  }
  if (p.acceptor.promised !== before) saveHigherPromise(p, now, out);
  p.election.hear(from, m.ballot);
  // An acceptor that is far behind may have no room for more votes. It then acts as if the rest were lost (P9).
  const lastSlot = Math.min(m.firstSlot + m.values.length - 1, flowControl.lastSlotToVoteIn(p));
  for (let slot = m.firstSlot; slot <= lastSlot; slot += 1) {
    // A new vote must not replace a chosen value on disk, so such a slot is only acknowledged. The leader counts that
    // as a vote, which is harmless if it proposes the chosen value. If it proposes another value, then the chosen value
    // has won at a higher ballot. So a quorum has promised that higher ballot without a vote for this proposal, and
    // will reject the proposal (F1).
    if (p.learner.isChosen(slot)) continue;
    const value = m.values[slot - m.firstSlot]!;
    const isNew = p.acceptor.vote(slot, m.ballot, value);
    if (!isNew) continue;
    out.records.push({ kind: "accepted", slot, ballot: m.ballot, value });
    earlyLearning.noteVote(p, out);
  }
  onCommitIndex(p, from, m, now, out);
  // In every slot up to `upTo`, this replica has voted at this ballot or knows the chosen value. If it has missed an
  // earlier accept, `upTo` ends before the slots of this message, and `slots` lists those.
  const upTo = p.contiguousAt(m.ballot);
  const slots: Slot[] = [];
  for (let slot = Math.max(upTo + 1, m.firstSlot); slot <= lastSlot; slot += 1) slots.push(slot);
  // The leader will count these votes, so they must survive a crash before the answer is sent (S13).
  out.sendAfterSync([from], { kind: "accepted", ballot: m.ballot, upTo, slots });
}

/** At the leader: counts an acceptor's votes. Votes at another ballot may be for other values, and are ignored (L1). */
export function onAccepted(
  p: PaxosState,
  from: ReplicaId,
  m: AcceptedMessage,
  now: number,
  out: Outbox,
): void {
  if (!p.isLeading || m.ballot !== p.proposer.ballot) return;
  flowControl.noteAccepted(p, from, m, now);
  for (const proposal of p.proposer.inFlight.values()) {
    if (proposal.slot <= m.upTo || m.slots.includes(proposal.slot)) countVote(p, proposal, from);
  }
  advance(p, out);
}

/** The writes of all turns up to `turn` are on disk. From then on, the leader's own votes count (P8). */
export function countOwnVotes(p: PaxosState, turn: number, now: number, out: Outbox): void {
  if (!p.isLeading) return;
  flowControl.noteSynced(p, turn, now);
  for (const proposal of p.proposer.inFlight.values()) {
    if (proposal.turn <= turn) countVote(p, proposal, p.self);
  }
  advance(p, out);
}

function countVote(p: PaxosState, proposal: Proposal, voter: ReplicaId): void {
  const hasQuorum = p.proposer.count(proposal, voter, p.memberships, p.learner.chosenUpTo);
  if (hasQuorum) markChosen(p, proposal.slot, proposal.value);
}

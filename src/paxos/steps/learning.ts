// How a replica finds out which values are chosen: from watermarks (L2) and by catching up (L4). It executes them in
// slot order (L3). If it learns that another value won where it had proposed its own, it stops leading (P6).
import { assert } from "../../base/assert.js";
import { recentEntries } from "../roles/catch-up.js";
import type { PaxosState } from "../state.js";
import type { Ballot, ReplicaId, Slot } from "../terms/ballot.js";
import { membershipsAfter } from "../terms/membership-change.js";
import type { ChosenEntry, LearnedMessage, LearnMessage } from "../terms/message.js";
import type { Outbox } from "../terms/outbox.js";
import { commandsOf, sameValue, type Value } from "../terms/value.js";
import { stopLeading } from "./stepping-down.js";

/**
 * L2: the leader of `ballot` says that all slots up to `upTo` are chosen. If our vote in such a slot is at exactly
 * `ballot`, we voted for this leader's proposal, so that value is the chosen one. Values of other slots may still be on
 * their way; those missing at `askAt` are requested.
 */
export function onWatermark(
  p: PaxosState,
  from: ReplicaId,
  ballot: Ballot,
  upTo: Slot,
  askAt: number,
  out: Outbox,
): void {
  if (upTo <= p.learner.chosenUpTo) return;
  if (upTo - p.learner.chosenUpTo <= p.acceptor.votes.size) {
    for (let slot = p.learner.chosenUpTo + 1; slot <= upTo; slot += 1) {
      const vote = p.acceptor.votes.get(slot);
      if (vote?.ballot === ballot) p.learner.mark(slot, vote.value);
    }
  } else {
    for (const vote of p.acceptor.votes.values()) {
      if (vote.slot <= upTo && vote.ballot === ballot) p.learner.mark(vote.slot, vote.value);
    }
  }
  advance(p, out);
  p.catchUp.hear(from, upTo, p.learner.chosenUpTo, askAt);
}

/** Delivers the values that can be executed, in slot order (L3). */
export function advance(p: PaxosState, out: Outbox): void {
  const before = p.learner.chosenUpTo;
  for (;;) {
    const entry = p.learner.next(p.sizes);
    if (entry === undefined) break;
    p.acceptor.settle(entry.slot);
    noteChange(p, entry, out);
    out.chosen.push(entry);
    dropOwn(p, entry.value);
  }
  if (p.learner.chosenUpTo === before) return;
  p.catchUp.settle(p.learner.chosenUpTo);
  if (p.isLeading) p.flows.reach(p.others);
}

/** V1: the memberships follow from the chosen values. */
function noteChange(p: PaxosState, { slot, value }: ChosenEntry, out: Outbox): void {
  const memberships = membershipsAfter(p.memberships, slot, value);
  if (memberships === p.memberships) return;
  p.memberships = memberships;
  out.notices.push({ kind: "memberships", memberships });
}

function dropOwn(p: PaxosState, value: Value): void {
  if (p.forwarding.pending.size === 0) return;
  for (const command of commandsOf(value)) {
    if (command.origin === p.self && command.incarnation === p.forwarding.incarnation) {
      p.forwarding.drop(command.number);
    }
  }
}

export function onLearn(p: PaxosState, from: ReplicaId, m: LearnMessage, out: Outbox): void {
  const { chosenUpTo, compactedUpTo, recentFrom } = p.learner;
  if (m.fromSlot > chosenUpTo) return;
  if (m.fromSlot >= recentFrom) {
    out.send([from], { kind: "learned", entries: recentEntries(p.learner, m.fromSlot, p.sizes) });
  } else if (m.fromSlot > compactedUpTo) {
    out.notices.push({ kind: "serveLog", to: from, fromSlot: m.fromSlot });
  } else {
    out.notices.push({ kind: "serveSnapshot", to: from });
  }
}

export function onLearned(p: PaxosState, m: LearnedMessage, now: number, out: Outbox): void {
  learn(p, m.entries, false, now, out);
}

/** The own log has these values already, and shows them as chosen. */
export function onRecalled(p: PaxosState, entries: readonly ChosenEntry[], now: number, out: Outbox): void {
  learn(p, entries, true, now, out);
}

function learn(
  p: PaxosState,
  entries: readonly ChosenEntry[],
  areInLog: boolean,
  now: number,
  out: Outbox,
): void {
  const before = p.learner.chosenUpTo;
  for (const { slot, value } of entries) {
    if (p.learner.isChosen(slot)) continue;
    const proposal = p.proposer.inFlight.get(slot);
    if (proposal !== undefined && !sameValue(proposal.value, value)) stopLeading(p, now, true);
    const vote = p.acceptor.votes.get(slot);
    if (!areInLog && (vote === undefined || !sameValue(vote.value, value))) {
      out.records.push({ kind: "learned", slot, value });
    }
    p.acceptor.heal(slot);
    markChosen(p, slot, value);
  }
  advance(p, out);
  if (p.learner.chosenUpTo > before && p.catchUp.isBehind(p.learner.chosenUpTo)) p.catchUp.askAt = now;
}

/** Records a chosen value. If this replica had proposed it, the proposal is complete. */
export function markChosen(p: PaxosState, slot: Slot, value: Value): void {
  p.learner.mark(slot, value);
  const proposal = p.proposer.inFlight.get(slot);
  if (proposal === undefined) return;
  assert(sameValue(proposal.value, value), "a leader that learns another value stops leading (P6)");
  p.proposer.remove(proposal);
  if (proposal.callers.length > 0) p.forwarding.toNotify.push({ slot, callers: proposal.callers });
}

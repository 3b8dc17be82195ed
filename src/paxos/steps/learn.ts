// Learning which values are chosen. The leader learns it by counting votes. It then tells the others its commit
// index, `chosenUpTo`: every slot up to there is chosen. A replica that lacks some of those values asks for them. All
// replicas execute the chosen values in slot order, and so reach the same state (S3, S5). Source: "Paxos Made Simple",
// sections 2.3 and 3.
import { assert } from "../../base/assert.js";
import * as flowControl from "../extensions/flow-control/hooks.js";
import * as forwarding from "../extensions/forwarding/hooks.js";
import * as reconfiguration from "../extensions/reconfiguration/hooks.js";
import { recentEntries } from "../roles/catch-up.js";
import type { PaxosState } from "../state.js";
import type { Ballot, ReplicaId, Slot } from "../terms/ballot.js";
import type { ChosenEntry, LearnMessage } from "../terms/message.js";
import type { Outbox } from "../terms/outbox.js";
import { sameValue, type Value } from "../terms/value.js";
import { stepDown } from "./step-down.js";

/** How many slots after a gap a follower looks at for one commit index. A leader has far fewer in flight. */
const MAX_NEWLY_CHOSEN = 1024;

/** Records that `value` is chosen in `slot`. If this replica has proposed it, the proposal is complete. */
export function markChosen(p: PaxosState, slot: Slot, value: Value): void {
  p.learner.mark(slot, value);
  const proposal = p.proposer.inFlight.get(slot);
  if (proposal === undefined) return;
  assert(sameValue(proposal.value, value), "a leader that learns another value stops leading (P6)");
  p.proposer.remove(proposal);
  forwarding.noteCallers(p, proposal);
}

/**
 * Moves `chosenUpTo` forward, and passes the value of each slot to the state machine. It stops at the first slot that
 * is not known to be chosen, so values are executed in slot order (L3).
 */
export function advance(p: PaxosState, out: Outbox): void {
  const before = p.learner.chosenUpTo;
  for (let entry = p.learner.next(p.sizes); entry !== undefined; entry = p.learner.next(p.sizes)) {
    out.chosen.push(entry);
    // From now on, promises report the slot as chosen, so the acceptor drops its vote (S9).
    p.acceptor.settle(entry.slot);
    reconfiguration.applyChange(p, entry, out);
    forwarding.forgetChosenCommands(p, entry.value);
  }
  if (p.learner.chosenUpTo === before) return;
  // If nothing is missing any more, a planned request for chosen values is cancelled.
  p.catchUp.settle(p.learner.chosenUpTo);
  flowControl.followMembership(p);
}

/** What the leader of `ballot` adds to its messages: every slot up to `chosenUpTo` is chosen. */
interface CommitIndex {
  readonly ballot: Ballot;
  readonly chosenUpTo: Slot;
}

/**
 * At a follower, for the commit index in an `accept`, a heartbeat or any other message of the leader. The index names
 * no values. But a vote at exactly the leader's ballot is a vote for the leader's proposal, so the follower takes it
 * for the chosen value. A vote at another ballot may be for a value that has lost (L2). This relies on a rule for
 * leaders: a leader whose proposal has lost must step down before it announces that slot (`onLearned`).
 */
export function onCommitIndex(
  p: PaxosState,
  from: ReplicaId,
  m: CommitIndex,
  now: number,
  out: Outbox,
): void {
  const { acceptor, learner } = p;
  if (m.chosenUpTo <= learner.chosenUpTo) return;
  for (let slot = learner.chosenUpTo + 1; slot <= m.chosenUpTo; slot += 1) {
    const vote = acceptor.votes.get(slot);
    if (vote?.ballot === m.ballot) learner.mark(slot, vote.value);
    // After a gap, only the latest slots are looked at. The others are of no use until the gap is filled.
    else if (!learner.isChosen(slot)) slot = Math.max(slot, m.chosenUpTo - MAX_NEWLY_CHOSEN);
  }
  advance(p, out);
  // Any values that are still missing may be on their way, so this replica waits a little before it asks for them.
  catchUpFrom(p, from, m.chosenUpTo, now + p.heartbeatMs);
}

/** `peer` knows all chosen values up to `upTo`. If this replica still lacks some at the time `askAt`, it asks (L4). */
export function catchUpFrom(p: PaxosState, peer: ReplicaId, upTo: Slot, askAt: number): void {
  p.catchUp.hear(peer, upTo, p.learner.chosenUpTo, askAt);
}

/** At the end of every turn: asks another replica for chosen values that have not arrived by themselves (L4). */
export function askForMissing(p: PaxosState, now: number, out: Outbox): void {
  const { catchUp, learner, election } = p;
  if (now < catchUp.askAt || !catchUp.isBehind(learner.chosenUpTo)) return;
  catchUp.asked(now, 4 * p.heartbeatMs);
  const source = catchUp.choose(election.linked);
  if (source === 0) return; // No replica is connected.
  out.send([source], { kind: "learn", fromSlot: learner.chosenUpTo + 1 });
}

/**
 * Any replica answers a request for chosen values, because they are facts and not votes. It has only the latest values
 * in memory, so it asks the program that runs it to send older ones, from the disk or as a snapshot (L4).
 */
export function onLearn(p: PaxosState, from: ReplicaId, m: LearnMessage, out: Outbox): void {
  const { chosenUpTo, compactedUpTo, recentFrom } = p.learner;
  if (m.fromSlot > chosenUpTo) return;
  const maxBytes = flowControl.maxAnswerBytes(p, from);
  if (m.fromSlot >= recentFrom) {
    const sizes = { ...p.sizes, catchUpBytes: maxBytes };
    out.send([from], { kind: "learned", entries: recentEntries(p.learner, m.fromSlot, sizes) });
  } else if (m.fromSlot > compactedUpTo) {
    out.notices.push({
      kind: "serveLog",
      to: from,
      fromSlot: m.fromSlot,
      ...(maxBytes < p.sizes.catchUpBytes && { maxBytes }),
    });
  } else {
    out.notices.push({ kind: "serveSnapshot", to: from });
  }
}

/** Takes chosen values, which another replica has sent or which were read back from this replica's own disk. */
export function onLearned(
  p: PaxosState,
  entries: readonly ChosenEntry[],
  source: "peer" | "log",
  now: number,
  out: Outbox,
): void {
  const before = p.learner.chosenUpTo;
  for (const { slot, value } of entries) {
    if (p.learner.isChosen(slot)) continue;
    // This leader has proposed another value here, and its followers may have voted for it. Once its commit index
    // passed the slot, they would take that value for the chosen one. So the leader steps down first (P6).
    const proposal = p.proposer.inFlight.get(slot);
    if (proposal !== undefined && !sameValue(proposal.value, value)) stepDown(p, now, "soon");
    const vote = p.acceptor.votes.get(slot);
    const isInLog = source === "log" || (vote !== undefined && sameValue(vote.value, value));
    if (!isInLog) out.records.push({ kind: "learned", slot, value });
    // If this slot's record was damaged, the chosen value repairs it (A4).
    p.acceptor.heal(slot);
    markChosen(p, slot, value);
  }
  advance(p, out);
  // An answer is limited in size. If it has helped, but values are still missing, the next request goes out at once.
  if (p.learner.chosenUpTo > before && p.catchUp.isBehind(p.learner.chosenUpTo)) p.catchUp.askAt = now;
}

/** At the end of every turn: writes `chosenUpTo` to disk, so that a restart need not learn it all again (L5). */
export function recordChosen(p: PaxosState, out: Outbox): void {
  const { chosenUpTo } = p.learner;
  if (chosenUpTo <= p.durability.recordedUpTo) return;
  reconfiguration.hastenRecord(p, out);
  p.durability.record(out.turn, chosenUpTo);
  out.records.push({ kind: "chosen", upTo: chosenUpTo });
}

// What phase 2 asks and tells flow control, at the leader.
import type { PaxosState } from "../../state.js";
import type { ReplicaId, Slot } from "../../terms/ballot.js";
import type { AcceptedMessage } from "../../terms/message.js";
import type { Value } from "../../terms/value.js";
import { ProgressTracker } from "./progress.js";

/** The voters `to` have room for the first `count` proposals of this turn. */
interface Recipients {
  readonly to: readonly ReplicaId[];
  readonly count: number;
}

/** This replica has become the leader. Nothing is in flight at its new ballot. */
export function start(p: PaxosState): void {
  p.flows = new ProgressTracker(p.others, p.self, p.electionMs);
}

/** The chosen values may have changed the voters. A new voter gets all proposals that are in flight. */
export function followMembership(p: PaxosState): void {
  if (p.isLeading) p.flows.reach(p.others);
}

/** Whether a quorum of the voters of `slot` has room for a value of `bytes`. If not, the proposal waits. */
export function hasRoom(p: PaxosState, slot: Slot, bytes: number): boolean {
  return p.flows.keepUp(p.memberships.of(slot, p.learner.chosenUpTo), bytes);
}

/** Counts a new proposal as in flight to the leader's own disk, and to each voter that has room for it. */
export function noteProposal(p: PaxosState, slot: Slot, value: Value, turn: number, now: number): void {
  p.flows.propose(slot, turn, value.length, p.heartbeats.round, now);
}

/**
 * Says who gets how many of this turn's `total` proposals, and resets those counts for the next turn. The voters with
 * room for all of them are listed together, so that their message is encoded only once.
 */
export function takeRecipients(p: PaxosState, total: number): Recipients[] {
  const withRoom = p.others.filter((peer) => p.flows.to(peer).fresh === total);
  const recipients: Recipients[] = withRoom.length > 0 ? [{ to: withRoom, count: total }] : [];
  for (const peer of p.others) {
    const progress = p.flows.to(peer);
    if (progress.fresh < total) recipients.push({ to: [peer], count: progress.fresh });
    progress.fresh = 0;
  }
  return recipients;
}

/** The values that `from` acknowledges are no longer in flight, which makes room for more. */
export function noteAccepted(p: PaxosState, from: ReplicaId, m: AcceptedMessage, now: number): void {
  p.flows.others.get(from)?.acknowledged(m.upTo, m.slots, now);
}

/** The same for the values that the leader's own disk has synced, up to `turn`. */
export function noteSynced(p: PaxosState, turn: number, now: number): void {
  p.flows.own.synced(turn, now);
}

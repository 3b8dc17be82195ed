// What the leader proposes for a reconfiguration, and what every replica does when a change is chosen.
import type { PaxosState } from "../../state.js";
import type { Slot } from "../../terms/ballot.js";
import { membershipsAfter } from "../../terms/membership-change.js";
import type { ChosenEntry } from "../../terms/message.js";
import type { Outbox } from "../../terms/outbox.js";
import { NOOP, type Value } from "../../terms/value.js";

/** Whether a change or a roster waits for a slot, or a chosen membership has not begun yet. */
export function isUnderWay({ proposer, memberships, learner }: PaxosState): boolean {
  return proposer.change !== null || proposer.roster !== null || memberships.isPending(learner.chosenUpTo);
}

/** The value that the leader proposes in the free `slot`; null if the slot is left to commands. */
export function takeValue({ proposer, memberships, learner }: PaxosState, slot: Slot): Value | null {
  // A change of the membership and a roster each take a slot of their own, ahead of any commands.
  const { change, roster } = proposer;
  if (change !== null) {
    proposer.change = null;
    return change;
  }
  if (roster !== null) {
    proposer.roster = null;
    return roster;
  }
  // A new membership begins alpha slots after its change. No-ops fill them if there are no commands, so that the new
  // membership also begins in an idle cluster (V2).
  const isBeforeChange = memberships.isPending(learner.chosenUpTo) && slot < memberships.newest.from;
  return isBeforeChange && !proposer.isWaiting ? NOOP : null;
}

/** Applies a chosen value if it is a change. All replicas do so in slot order, and so agree on the voters (V1). */
export function applyChange(p: PaxosState, { slot, value }: ChosenEntry, out: Outbox): void {
  const memberships = membershipsAfter(p.memberships, slot, value);
  if (memberships === p.memberships) return;
  p.memberships = memberships;
  out.notices.push({ kind: "memberships", memberships });
}

/**
 * A `chosen` record usually waits for the next sync. During a change it is synced at once, because the change cannot
 * settle without it (V3).
 */
export function hastenRecord(p: PaxosState, out: Outbox): void {
  if (p.memberships.isPending(p.durability.recordedUpTo)) out.hasten();
}

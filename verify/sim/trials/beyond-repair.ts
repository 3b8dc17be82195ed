// Decides whether a core that makes no progress is excused. It proves slot by slot, from what the disks still show and
// by the rules of recovery (P3, A4, L5), that progress is impossible. This does not use the code under test. Only
// damage is an excuse.

import type { PaxosState } from "../../../src/paxos/state.js";
import { LAST_SLOT, type ReplicaId, type Slot } from "../../../src/paxos/terms/ballot.js";
import type { Membership } from "../../../src/paxos/terms/membership.js";
import type { World } from "../world/world.js";

/** Why `core` cannot make progress, as a sentence; null: there is no excuse. */
export function beyondRepair(world: World, core: readonly ReplicaId[]): string | null {
  const { membership } = world.ghost.memberships.newest;
  const sound = core.filter((id) => !world.host(id).isLost);
  const voters = sound.filter((id) => membership.voters.includes(id));
  if (voters.length < membership.phase1 && sound.length < core.length) {
    return `${core.length - sound.length} disks of the core are lost, ${voters.length} voters are no quorum`;
  }
  if (!sound.some((id) => world.host(id).isDamaged)) return null;
  const states: PaxosState[] = [];
  for (const id of sound) {
    const state = world.host(id).core?.paxos.state;
    if (state !== undefined) states.push(state);
  }
  if (states.length < sound.length) return null;
  return blockedSlot(states, membership);
}

/** The first slot at which replicas with these states are stuck, with the evidence; null: there is none. */
export function blockedSlot(
  states: readonly PaxosState[],
  { voters, phase1, witness }: Membership,
): string | null {
  const voting = states.filter(({ self }) => voters.includes(self));
  for (const slot of doubtful(states, witness)) {
    if (states.some((state) => serves(state, slot)) || isRecoverable(voting, slot, phase1)) continue;
    return `slot ${slot === LAST_SLOT ? "of any new command" : slot}: ${evidence(states, slot)}`;
  }
  return null;
}

/**
 * The slots that some replica lacks, in order, up to the highest one that any replica knows of, and one unused slot.
 * What only the witness lacks is no excuse: it never needs it (W2).
 */
function doubtful(states: readonly PaxosState[], witness: ReplicaId | undefined): Slot[] {
  const holders = states.filter(({ self }) => self !== witness);
  const first = Math.min(...holders.map(({ learner }) => learner.chosenUpTo)) + 1;
  let last = first - 1;
  for (const { learner, acceptor } of states) {
    last = Math.max(last, learner.chosenUpTo, ...learner.above.keys(), ...acceptor.votes.keys());
    for (const { to } of acceptor.faulty) if (to !== LAST_SLOT) last = Math.max(last, to);
  }
  const slots = Array.from({ length: last - first + 1 }, (_, i) => first + i);
  return [...slots, LAST_SLOT];
}

/** The replica knows the chosen value of the slot, and its log can show it to others (L4, L5). */
function serves({ learner }: PaxosState, slot: Slot): boolean {
  return learner.above.has(slot) || (slot <= learner.chosenUpTo && slot > learner.compactedUpTo);
}

function faultOf({ acceptor }: PaxosState, slot: Slot): number | null {
  const range = acceptor.faulty.find(({ from, to }) => from <= slot && slot <= to);
  return range === undefined ? null : range.ballot;
}

/**
 * P3: a phase-1 quorum can cover the slot. Damaged replicas count if another reports a vote that is not below what they
 * lost.
 */
function isRecoverable(states: readonly PaxosState[], slot: Slot, phase1: number): boolean {
  const asked = states.filter(({ learner }) => learner.chosenUpTo < slot);
  let highest = 0;
  for (const state of asked) {
    const vote = state.acceptor.votes.get(slot);
    if (vote !== undefined && faultOf(state, slot) === null) highest = Math.max(highest, vote.ballot);
  }
  const covering = asked.filter((state) => {
    const fault = faultOf(state, slot);
    return fault === null || (fault > 0 && fault <= highest);
  });
  return covering.length >= phase1;
}

function evidence(states: readonly PaxosState[], slot: Slot): string {
  const shown = states.map((state) => {
    const { self, learner, acceptor } = state;
    const fault = faultOf(state, slot);
    if (slot <= learner.chosenUpTo) return `${self} knows it chosen, its log does not show it`;
    if (fault !== null) return `${self}'s record is damaged, of ballot ${fault} at most (0: any)`;
    return `${self} has ${acceptor.votes.has(slot) ? `a vote of ballot ${acceptor.votes.get(slot)!.ballot}` : "none"}`;
  });
  return shown.join("; ");
}

// Reports the slots that a leader cannot recover. If the records of a slot are damaged, no promise can say what may be
// chosen there, so the leader must not fill it (A4, P3). If every voter has answered for such a slot, its value is lost
// for good. If too many logs have lost their tails, nobody can become the leader, and the candidates report that.
import type { PhaseOne } from "../../roles/phase-one.js";
import type { PaxosState } from "../../state.js";
import { LAST_SLOT, type ReplicaId, type Slot } from "../../terms/ballot.js";
import { type LostSlots, NONE_LOST } from "../../terms/lost-slots.js";
import { isPhase1Quorum } from "../../terms/membership.js";
import type { Outbox } from "../../terms/outbox.js";

/** Tells the program whenever the lost slots change, or the voters that could still help. */
export function report(p: PaxosState, now: number, out: Outbox): void {
  const before = p.damage.reportedLost;
  const found = p.isLeading ? lostSlots(p, now) : lostTails(p, now);
  // Nearly always there is no loss, before or now.
  if (found === before) return;
  const isAsBefore = isSame(found.slots, before.slots) && isSame(found.unheard, before.unheard);
  if (isAsBefore && found.from === before.from) return;
  p.damage.reportedLost = found;
  out.notices.push({ kind: "lost", ...found });
}

/** At a replica that does not lead. What it has reported as a leader or candidate stands until it hears a leader. */
function lostTails(p: PaxosState, now: number): LostSlots {
  const { proposer } = p;
  const standing = p.election.hearsLeader(now) ? NONE_LOST : p.damage.reportedLost;
  // Some promises may still be on their way.
  if (proposer.phase !== "preparing" || now < proposer.startedAt + p.electionMs / 2) return standing;
  const { phaseOne } = proposer;
  const { voters } = p.membership;
  const answered = voters.filter((voter) => phaseOne.hasSpoken(voter, LAST_SLOT));
  // If a quorum had covered the last slot, this replica would be the leader.
  if (!isPhase1Quorum(p.membership, answered)) return standing;
  const unheard = voters.filter((voter) => !answered.includes(voter));
  const covering = answered.filter((voter) => phaseOne.hasCovered(voter, LAST_SLOT));
  const canHelp = isPhase1Quorum(p.membership, [...covering, ...unheard]);
  return { slots: [], from: firstUncovered(p, phaseOne), unheard: canHelp ? unheard : [] };
}

function firstUncovered(p: PaxosState, phaseOne: PhaseOne): Slot {
  let slot = Math.max(p.learner.chosenUpTo, phaseOne.chosenUpTo) + 1;
  while (slot <= phaseOne.uniformAbove && phaseOne.isCovered(slot, p.membership)) slot += 1;
  return slot;
}

/** At the leader: the slots that too few promises cover, where at least one promise reports damage. */
function lostSlots(p: PaxosState, now: number): LostSlots {
  const { learner, proposer, memberships } = p;
  const { phaseOne } = proposer;
  if (!p.isLeading || phaseOne.recoverUpTo <= learner.chosenUpTo) return NONE_LOST;
  // Promises may still be on their way, and so may chosen values from other replicas.
  if (now < proposer.startedAt + p.electionMs) return NONE_LOST;
  const slots: Slot[] = [];
  const unheard = new Set<ReplicaId>();
  for (let slot = learner.chosenUpTo + 1; slot <= phaseOne.recoverUpTo; slot += 1) {
    if (!memberships.mayPropose(slot, learner.chosenUpTo)) break;
    const membership = memberships.of(slot, learner.chosenUpTo);
    if (learner.isChosen(slot) || proposer.inFlight.has(slot)) continue;
    // A slot without damage is not lost: promises are missing for it, or its value is on its way.
    if (!phaseOne.isFaultyAt(slot) || phaseOne.isCovered(slot, membership)) continue;
    slots.push(slot);
    for (const voter of membership.voters) if (!phaseOne.hasSpoken(voter, slot)) unheard.add(voter);
  }
  return slots.length === 0 ? NONE_LOST : { slots, from: 0, unheard: [...unheard].sort((a, b) => a - b) };
}

function isSame(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((one, i) => one === b[i]);
}

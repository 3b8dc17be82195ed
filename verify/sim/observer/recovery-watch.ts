// Compares what a replica finds when it starts with what it was told is durable: nothing acknowledged may be missing,
// and nothing may appear that was never written (invariants 1, 2, 5 and 11 over all lives of a replica).

import type { RecoveredState } from "../../../src/paxos/state.js";
import { type Ballot, describeBallot, type ReplicaId, type Slot } from "../../../src/paxos/terms/ballot.js";
import { sameValue } from "../../../src/paxos/terms/value.js";
import { castVote, type Ghost, type GhostReplica, InvariantBroken } from "./ghost.js";
import * as invariants from "./invariants.js";
import { onDurable, onStart } from "./observe.js";

/** Called when the core of a new life is created. `isDamaged`: a fault has damaged data on this disk. */
export function onRecovered(
  ghost: Ghost,
  id: ReplicaId,
  recovered: RecoveredState,
  incarnation: number,
  isDamaged: boolean,
): void {
  checkRecovered(ghost, id, recovered, incarnation, isDamaged);
  const replica = ghost.replica(id);
  const voids = foundVoid(replica, recovered);
  ghost.forget(id);
  for (const [slot, ballot] of voids) {
    replica.voided.set(slot, Math.max(replica.voided.get(slot) ?? 0, ballot));
    for (const [below] of replica.votes.get(slot)?.copy() ?? []) {
      if (below <= ballot) replica.votes.get(slot)!.delete(below);
    }
  }
  // If the replica is still fenced, its core will be told the majority again.
  ghost.sources.delete(id);
  onStart(ghost, id, recovered);
  for (const { slot, ballot, value } of recovered.accepted) {
    castVote(replica, slot, ballot, value);
    onDurable(ghost, id, { kind: "accepted", slot, ballot, value });
  }
  // Damage may have destroyed the record that the slot is chosen; the replica may vote there again.
  for (const { from, to } of recovered.faulty) {
    for (const slot of [...replica.durableLearned.keys()].filter((one) => from <= one && one <= to)) {
      replica.learned.delete(slot);
      replica.durableLearned.delete(slot);
    }
  }
  for (const { slot, value } of recovered.learned) {
    replica.learned.set(slot, value);
    replica.durableLearned.set(slot, value);
  }
  replica.chosenUpTo = recovered.chosenUpTo;
  replica.compactedUpTo = Math.max(replica.compactedUpTo, recovered.compactedUpTo);
  replica.promised = recovered.promised;
  replica.durablePromise = Math.max(replica.durablePromise, recovered.promised);
  replica.incarnation = incarnation;
}

/** Checks what a start finds, or would find, against everything said in earlier lives. Does not change the ghost. */
export function checkRecovered(
  ghost: Ghost,
  id: ReplicaId,
  recovered: RecoveredState,
  incarnation: number,
  isDamaged: boolean,
): void {
  const replica = ghost.replica(id);
  if (incarnation <= replica.incarnation) {
    throw new InvariantBroken(
      `livesAreCounted: ${id} has life ${incarnation} after life ${replica.incarnation}`,
    );
  }
  // Records that were appended but did not become durable may be missing.
  const { durablePromise: promised, spokenPromise } = replica;
  invariants.promiseMonotonic(id, { promised, spokenPromise }, recovered.promised);
  invariants.watermarkRecord(ghost, id, recovered.chosenUpTo);
  // A fenced replica sets its own snapshots aside, so nothing shows the slots that its log dropped because of them.
  const isAside = ghost.fenced.has(id) && recovered.faulty.every(({ to }) => to <= replica.compactedUpTo);
  if (!isDamaged && !isAside && recovered.faulty.length > 0) {
    throw new InvariantBroken(`faultyForNothing: ${id} finds faulty slots on a disk that nothing has hurt`);
  }
  const upTo = recovered.compactedUpTo;
  // A state that the replica never executed came with a snapshot, perhaps one of its own that another replica offered,
  // and it died before its core was told. It may also have fetched pieces of a snapshot while it executed the same
  // slots itself. A fenced replica saves its differing state, and a volatile one finds that.
  const isBrought = upTo > replica.chosenUpTo || upTo <= (ghost.brought.get(id) ?? 0);
  const isTaken = isBrought || ghost.fenced.has(id);
  if (!isDamaged && !isTaken && upTo > replica.compactedUpTo) {
    throw new InvariantBroken(
      `executedIsShown: ${id} has executed up to ${upTo}, which its log does not show (L5)`,
    );
  }
  for (const { slot, ballot, value } of recovered.accepted) {
    const before = replica.votes.get(slot)?.get(ballot);
    if (before === undefined || !sameValue(before, value)) {
      throw new InvariantBroken(
        `recoveredVotes: ${id} finds a vote in slot ${slot} at ${describeBallot(ballot)} that it never cast`,
      );
    }
  }
  for (const { slot, value } of recovered.learned) invariants.learnsOnlyChosen(ghost, id, { slot, value });
  recoversVotes(ghost, id, recovered);
}

/** Names the paths that this recovery took, for the coverage counters. */
export function recoveryPaths(recovered: RecoveredState): string[] {
  const paths: string[] = [];
  if (recovered.promised === 0) paths.push("recovery finds nothing");
  if (recovered.chosenUpTo > 0) paths.push("recovery finds a watermark");
  if (recovered.accepted.length > 0) paths.push("recovery finds votes");
  if (recovered.learned.length > 0) paths.push("recovery finds learned values after a gap");
  if (recovered.faulty.length > 0) paths.push("recovery finds faulty slots");
  return paths;
}

/**
 * Slots whose hidden votes the recovery treats as void, with the highest such ballot: the void record is on disk,
 * though the log has not reported it as durable.
 */
function foundVoid(replica: GhostReplica, recovered: RecoveredState): Map<Slot, Ballot> {
  const found = new Map<Slot, Ballot>();
  for (const [slot, votes] of replica.hidden) {
    if (recovered.faulty.some(({ from, to }) => from <= slot && slot <= to)) continue;
    for (const [ballot] of votes) {
      const isVoid = replica.votes.get(slot)?.has(ballot) !== true;
      if (isVoid) found.set(slot, Math.max(found.get(slot) ?? 0, ballot));
    }
  }
  return found;
}

/**
 * Every durable vote is found again, unless it is reported as faulty, is void, or its slot is known to be chosen (1, 9,
 * A4, A8).
 */
function recoversVotes(ghost: Ghost, id: ReplicaId, recovered: RecoveredState): void {
  const found = new Map(recovered.accepted.map(({ slot, ballot }) => [slot, ballot]));
  const known = new Set<Slot>(recovered.learned.map(({ slot }) => slot));
  const replica = ghost.replica(id);
  const { durableVotes, voided, topVote } = replica;
  const voids = foundVoid(replica, recovered);
  for (let slot = recovered.chosenUpTo + 1; slot <= topVote; slot += 1) {
    const votes = durableVotes.get(slot);
    if (votes === undefined || known.has(slot)) continue;
    const ballot = votes.highest();
    if (Math.max(found.get(slot) ?? 0, voided.get(slot) ?? 0, voids.get(slot) ?? 0) >= ballot) continue;
    if (recovered.faulty.some(({ from, to }) => from <= slot && slot <= to)) continue;
    throw new InvariantBroken(
      `recoveredVotes: ${id} has lost its vote in slot ${slot} at ${describeBallot(ballot)}, which was durable`,
    );
  }
}

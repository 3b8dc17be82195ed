// Checks all invariants from scratch over everything that the observer remembers, without trusting the totals that the
// checks after every event maintain. To save time, the check every 1,000 events covers the slots since the last one and
// a few older ones in turn; the check at the end of a run covers all.
import { bytesEqual } from "../../../src/base/bytes.js";
import type { Ballot, ReplicaId, Slot } from "../../../src/paxos/terms/ballot.js";
import { describeBallot } from "../../../src/paxos/terms/ballot.js";
import { commandsOf, sameValue, type Value } from "../../../src/paxos/terms/value.js";
import { bounds, tasksBounded } from "./bounds.js";
import type { CoreWatch } from "./core-watch.js";
import { describeValue } from "./describe-message.js";
import { type Ghost, InvariantBroken } from "./ghost.js";
import * as invariants from "./invariants.js";
import { dividedAfter } from "./told-digests.js";
import type { Executions } from "./watched-machine.js";

/** How many older slots each check covers again. */
const AGAIN = 8;

/** A running replica; `core` is null until it has joined its cluster. */
interface RunningReplica {
  readonly isWitness: boolean;
  /** The slot of the newest snapshot on its disk; 0: there is none. */
  readonly snapshotSlot: Slot;
  /** A fault has damaged data on its disk. */
  readonly isDamaged: boolean;
  readonly core: CoreWatch | null;
  readonly replica: { status(): { readonly appliedUpTo: Slot; readonly chosenUpTo: Slot } } | null;
}

export interface WholeWorld {
  readonly ghost: Ghost;
  readonly executions: Executions;
  readonly hosts: ReadonlyMap<ReplicaId, RunningReplica>;
  readonly queue: { readonly size: number };
  readonly options?: { readonly rushedCommands?: number };
}

export class WholeChecks {
  readonly #world: WholeWorld;
  readonly #shows: (id: ReplicaId, slot: Slot, value: Value) => boolean;
  /** The first slot that the last check did not cover. */
  #from: Slot;
  /** The next older slot to check again. */
  #again: Slot;
  /** How many executed commands were already compared with the chosen values. */
  #executed: number;
  /** All replicas with a state have everything up to here. */
  #withHolders: Slot;

  constructor(world: WholeWorld) {
    this.#world = world;
    this.#shows = showsAtLast(world.ghost);
    this.#from = 1;
    this.#again = 1;
    this.#executed = 0;
    this.#withHolders = 0;
  }

  /** Checks the slots since the last time, and some older ones. Throws `InvariantBroken`. */
  check(): void {
    const { ghost } = this.#world;
    for (let i = 0; i < AGAIN && this.#from > 1; i += 1) {
      this.#again = (this.#again % (this.#from - 1)) + 1;
      this.#checkSlot(this.#again);
    }
    for (let slot = this.#from; slot <= topSlot(ghost); slot += 1) this.#checkSlot(slot);
    this.#from = ghost.chosenPrefix + 1;
    this.#checkRest();
  }

  /** Checks every slot. */
  checkAll(): void {
    const { ghost } = this.#world;
    for (let slot = 1; slot <= topSlot(ghost); slot += 1) this.#checkSlot(slot);
    this.#executed = 0;
    this.#checkRest();
  }

  #checkSlot(slot: Slot): void {
    const { ghost } = this.#world;
    const known = ghost.chosen.get(slot);
    chosenByDurableVotes(ghost, slot, known, oneValueABallot(ghost, slot));
    if (known !== undefined) invariants.quorumLog(ghost, false, this.#shows, [[slot, known]]);
  }

  #checkRest(): void {
    const { ghost, executions, hosts, queue } = this.#world;
    watermarks(ghost);
    this.#executed = executedIsChosen(ghost, executions, this.#executed);
    tasksBounded(queue.size);
    // While it is open whose state is right, a replica that is behind gets no snapshot, so its votes pile up.
    const isDivided = dividedAfter(ghost) > 0;
    for (const [id, host] of hosts) {
      const { core, replica } = host;
      if (host.isWitness) this.#keepsEnough(id, host);
      if (core === null || replica === null) continue;
      promiseHeld(ghost, id, core);
      orderOfMarks(ghost, id, core, replica.status());
      if (!isDivided) bounds(id, core.paxos.state, this.#world.options?.rushedCommands);
    }
  }

  /** A witness drops only what every replica with a state has (25, W3), unless it has a snapshot of that (W4). */
  #keepsEnough(id: ReplicaId, { snapshotSlot, isDamaged }: RunningReplica): void {
    const { ghost } = this.#world;
    const { compactedUpTo } = ghost.replica(id);
    if (isDamaged || compactedUpTo <= snapshotSlot) return;
    while (this.#withHolders < compactedUpTo && invariants.isWithHolders(ghost, this.#withHolders + 1)) {
      this.#withHolders += 1;
    }
    if (this.#withHolders >= compactedUpTo) return;
    throw new InvariantBroken(
      `keepsEnough: witness ${id} has dropped everything up to slot ${compactedUpTo}, and only it had slot ` +
        `${this.#withHolders + 1} besides a part of the others; it has a snapshot of slot ${snapshotSlot}`,
    );
  }
}

function topSlot(ghost: Ghost): Slot {
  let top = ghost.chosenPrefix;
  for (const { topVote } of ghost.replicas.values()) top = Math.max(top, topVote);
  return top;
}

/** The value cast or proposed at one ballot in a slot, and how many replicas have a durable vote for it. */
interface Tally {
  readonly ballot: Ballot;
  readonly value: Value;
  durable: number;
}

/**
 * Vote immutability (5) and ballot uniqueness (6): all votes and proposals of one ballot in one slot have the same
 * value.
 */
function oneValueABallot(ghost: Ghost, slot: Slot): Tally[] {
  const tallies: Tally[] = [];
  // The replica whose votes are being counted; 0: the proposals.
  let who = 0;
  let isDurable = false;
  // One function for all slots, because there are many.
  const count = (value: Value, ballot: Ballot) => {
    let tally: Tally | undefined;
    for (const one of tallies) if (one.ballot === ballot) tally = one;
    if (tally === undefined) {
      tally = { ballot, value, durable: 0 };
      tallies.push(tally);
    } else if (!sameValue(tally.value, value)) {
      throw new InvariantBroken(
        `oneValueABallot: slot ${slot} at ${describeBallot(ballot)}: ${who === 0 ? "its owner" : who} has ` +
          `${describeValue(value)}, another ${describeValue(tally.value)}`,
      );
    }
    if (isDurable) tally.durable += 1;
  };
  ghost.proposed.get(slot)?.forEach(count);
  const { voters } = ghost.memberships.of(slot);
  for (const [id, { votes, durableVotes }] of ghost.replicas) {
    who = id;
    isDurable = false;
    votes.get(slot)?.forEach(count);
    isDurable = voters.includes(id);
    durableVotes.get(slot)?.forEach(count);
  }
  return tallies;
}

/**
 * Agreement (9), recomputed: a slot is chosen if and only if a quorum has durable votes for one value at one ballot.
 */
function chosenByDurableVotes(
  ghost: Ghost,
  slot: Slot,
  known: Value | undefined,
  tallies: readonly Tally[],
): void {
  const { phase2 } = ghost.memberships.of(slot);
  let isChosen = false;
  for (const { ballot, value, durable } of tallies) {
    if (durable < phase2) continue;
    isChosen = true;
    if (known !== undefined && sameValue(known, value)) continue;
    const before = known === undefined ? "nothing" : describeValue(known);
    throw new InvariantBroken(
      `agreement: slot ${slot}: ${describeValue(value)} is chosen at ${describeBallot(ballot)}, ${before} was known`,
    );
  }
  if (!isChosen && known !== undefined) {
    throw new InvariantBroken(
      `agreement: slot ${slot}: ${describeValue(known)} is called chosen, by no quorum`,
    );
  }
}

/** A promise reports the vote of the highest ballot or, if the replica learned another value, that one. */
function showsAtLast(ghost: Ghost): (id: ReplicaId, slot: Slot, value: Value) => boolean {
  return (id, slot, value) => {
    const replica = ghost.replica(id);
    if (slot <= replica.chosenUpTo || replica.durableLearned.has(slot)) return true;
    const votes = replica.durableVotes.get(slot);
    return votes !== undefined && sameValue(votes.get(votes.highest())!, value);
  };
}

/** Watermarks (9, 12): no replica knows or announces more as chosen than is chosen without a gap from slot 1 on. */
function watermarks(ghost: Ghost): void {
  for (const [id, { chosenUpTo }] of ghost.replicas) {
    if (chosenUpTo <= ghost.chosenPrefix) continue;
    throw new InvariantBroken(`watermarks: ${id} is at slot ${chosenUpTo}, chosen are ${ghost.chosenPrefix}`);
  }
  if (ghost.visibleUpTo > ghost.chosenPrefix) {
    throw new InvariantBroken(
      `watermarks: slot ${ghost.visibleUpTo} was seen, chosen are ${ghost.chosenPrefix}`,
    );
  }
}

/**
 * What is executed in a slot is its chosen value, byte for byte and in order (9, 10). Returns where the check ended.
 */
function executedIsChosen(ghost: Ghost, { executed }: Executions, from: number): number {
  let at = -1;
  let slot = -1;
  let payloads: readonly Uint8Array[] = [];
  for (let i = from; i < executed.length; i += 1) {
    const command = executed[i]!;
    if (command.slot !== slot) {
      slot = command.slot;
      at = -1;
      const value = ghost.chosen.get(slot);
      payloads = value === undefined ? [] : commandsOf(value).map(({ payload }) => payload);
    }
    // A command that ends several leases is there once for each.
    if (i > from && executed[i - 1]!.slot === slot && executed[i - 1]!.at === command.at) continue;
    do at += 1;
    while (at < payloads.length && !bytesEqual(payloads[at]!, command.bytes));
    if (at === payloads.length) {
      throw new InvariantBroken(`executedIsChosen: slot ${slot}: command ${command.at} is not chosen there`);
    }
  }
  // The last slot may be incomplete, so the next check starts with it.
  let next = executed.length;
  while (next > from && executed[next - 1]!.slot === slot) next -= 1;
  return next;
}

/**
 * Promise monotonic (2): a running replica's promise is at least the one on its disk, which is at least any that it
 * announced.
 */
function promiseHeld(ghost: Ghost, id: ReplicaId, { promised }: CoreWatch): void {
  const { durablePromise, spokenPromise } = ghost.replica(id);
  if (promised >= durablePromise && durablePromise >= spokenPromise) return;
  const marks = [promised, durablePromise, spokenPromise].map(describeBallot).join(", ");
  throw new InvariantBroken(`promiseHeld: ${id} holds, has on disk and has said ${marks}`);
}

/**
 * Contiguity (12) and compaction (17): compactedUpTo <= appliedUpTo <= chosenUpTo, as the observer counts them. A core
 * hears of an installed snapshot a moment after the state is replaced.
 */
function orderOfMarks(
  ghost: Ghost,
  id: ReplicaId,
  { paxos }: CoreWatch,
  { appliedUpTo, chosenUpTo }: { readonly appliedUpTo: Slot; readonly chosenUpTo: Slot },
): void {
  const { learner } = paxos.state;
  const told = Math.max(learner.chosenUpTo, Math.min(appliedUpTo, ghost.chosenPrefix));
  if (learner.compactedUpTo <= appliedUpTo && appliedUpTo <= chosenUpTo && chosenUpTo === told) return;
  throw new InvariantBroken(
    `orderOfMarks: ${id}: compacted up to ${learner.compactedUpTo}, applied ${appliedUpTo}, chosen ${chosenUpTo}`,
  );
}

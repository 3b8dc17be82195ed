// Memberships and quorums: who votes on a slot, and how many votes are enough. All quorums of the protocol are counted
// here. Source: Lamport, "Paxos Made Simple", section 3 (the window of alpha); Howard et al., "Flexible Paxos".
import { assert } from "../../base/assert.js";
import type { ReplicaId, Slot } from "./ballot.js";
import { isMajority, majoritySizes, type QuorumRule, sizesAfter } from "./quorum-sizes.js";

/**
 * Who votes, and the quorum size of each phase. Always `phase1 + phase2 > voters.length`, so that every phase-1 quorum
 * shares a replica with every phase-2 quorum.
 */
export interface Membership {
  /** Sorted. */
  readonly voters: readonly ReplicaId[];
  readonly phase1: number;
  readonly phase2: number;
  /** The disk id of each voter, in the same order. Votes of a replica with another disk must not be counted (G2). */
  readonly disks?: readonly string[];
  /** A voter that has a log but no state (W1). Missing if all voters have a state. */
  readonly witness?: ReplicaId;
}

/** The voters that have a state. */
export function holdersOf({ voters, witness }: Membership): readonly ReplicaId[] {
  return witness === undefined ? voters : voters.filter((voter) => voter !== witness);
}

/** A membership in which every majority of `voters` is a quorum, in both phases. */
export function majorityOf(voters: readonly ReplicaId[]): Membership {
  return membershipOf(voters, "majority");
}

export function membershipOf(voters: readonly ReplicaId[], rule: QuorumRule): Membership {
  assert(voters.length > 0, "a membership has a voter");
  const sorted = [...voters].sort((a, b) => a - b);
  for (let i = 1; i < sorted.length; i += 1) assert(sorted[i] !== sorted[i - 1], "a voter is named once");
  const { accept, prepare } = rule === "majority" ? majoritySizes(sorted.length) : rule;
  return { voters: sorted, phase1: prepare, phase2: accept };
}

/** The membership with other voters. Quorums follow from those before. */
export function membershipAfter(before: Membership, voters: readonly ReplicaId[]): Membership {
  const { phase1: prepare, phase2: accept } = before;
  const sizes = sizesAfter({ accept, prepare }, before.voters.length, voters.length);
  return withWitness(membershipOf(voters, sizes), before.witness);
}

/** `witness` stays one as long as it votes. */
export function withWitness(membership: Membership, witness: ReplicaId | undefined): Membership {
  return witness !== undefined && membership.voters.includes(witness)
    ? { ...membership, witness }
    : membership;
}

/** How many voters of `membership` are in `replicas`. Duplicates and other replicas do not count. */
function countVoters(membership: Membership, replicas: readonly ReplicaId[]): number {
  let count = 0;
  for (const voter of membership.voters) if (replicas.includes(voter)) count += 1;
  return count;
}

export function isPhase1Quorum(membership: Membership, replicas: readonly ReplicaId[]): boolean {
  return countVoters(membership, replicas) >= membership.phase1;
}

export function isPhase2Quorum(membership: Membership, replicas: readonly ReplicaId[]): boolean {
  return makesPhase2Quorum(membership, countVoters(membership, replicas));
}

/** The same if the caller has already counted the voters, each of them once. */
export function makesPhase2Quorum(membership: Membership, voters: number): boolean {
  return voters >= membership.phase2;
}

/**
 * How many of `replicas` can be lost while the others are still a quorum in both phases. Negative if they are none now.
 */
export function spareVoters(membership: Membership, replicas: readonly ReplicaId[]): number {
  return countVoters(membership, replicas) - Math.max(membership.phase1, membership.phase2);
}

/**
 * V3: whether the earlier voters can go once `replicas` have everything from their time. A witness counts towards the
 * quorum, but has no data to give, so one of the others must be left after any failures that the cluster tolerates.
 */
export function canSettle(membership: Membership, replicas: readonly ReplicaId[]): boolean {
  const { voters, witness } = membership;
  const copies = holdersOf(membership).filter((voter) => replicas.includes(voter)).length;
  const counted = witness === undefined ? copies : copies + 1;
  return makesPhase2Quorum(membership, counted) && copies > spareVoters(membership, voters);
}

/** What operators call its quorums. */
export function quorumName({ voters, phase1, phase2 }: Membership): "majority" | "quorum" {
  return isMajority(voters.length, { accept: phase2, prepare: phase1 }) ? "majority" : "quorum";
}

/** A change of the membership: the content of a slot. */
export interface MembershipChange {
  /** The first slot of the membership that it replaces. If that is not the newest one, the change has no effect. */
  readonly replaces: Slot;
  readonly membership: Membership;
}

/** A membership, and the first slot on which it votes. */
export interface Period {
  readonly from: Slot;
  readonly membership: Membership;
}

/**
 * Who votes on which slot (V1): a change that is chosen in slot `i` applies from slot `i + alpha` on. Never changes
 * itself: `after` returns the memberships that include another change.
 */
export class Memberships {
  /** The membership before `next`. The ones before it do not matter any more: all their slots are chosen. */
  readonly first: Membership;
  readonly firstFrom: Slot;
  readonly alpha: number;
  /** The newest membership; null if there has been no change. It may have begun already. */
  readonly next: Period | null;
  /** `next`, or else the first one. */
  readonly newest: Period;

  constructor(first: Membership, alpha: number, firstFrom: Slot = 1, next: Period | null = null) {
    assert(Number.isInteger(alpha) && alpha > 0, "alpha is a positive integer");
    assert(first.phase1 + first.phase2 > first.voters.length, "phase-1 and phase-2 quorums meet");
    this.first = first;
    this.alpha = alpha;
    this.firstFrom = firstFrom;
    this.next = next;
    this.newest = next ?? { from: firstFrom, membership: first };
  }

  /** The membership that votes on `slot`. It is known to a replica that knows all values up to `slot - alpha`. */
  of(slot: Slot, chosenUpTo: Slot): Membership {
    assert(
      slot - this.alpha <= chosenUpTo,
      "the membership of a slot is known from the values up to alpha before it",
    );
    assert(slot >= this.firstFrom, "nobody votes on a slot of a membership that is long over");
    return this.next !== null && slot >= this.next.from ? this.next.membership : this.first;
  }

  /** P5: whether a replica that knows all values up to `chosenUpTo` may propose in `slot` and count votes for it. */
  mayPropose(slot: Slot, chosenUpTo: Slot): boolean {
    return slot - this.alpha <= chosenUpTo;
  }

  /** Whether the newest membership has not begun yet for a replica that knows all values up to `chosenUpTo`. */
  isPending(chosenUpTo: Slot): boolean {
    return this.next !== null && chosenUpTo < this.next.from - 1;
  }

  /**
   * The memberships once `change` is chosen in `slot`. It has no effect if it replaces another membership than the
   * newest, or if that one has not begun yet (V1).
   */
  after(slot: Slot, { replaces, membership }: MembershipChange): Memberships {
    const { from, membership: newest } = this.newest;
    if (replaces !== from || slot < from) return this;
    return new Memberships(newest, this.alpha, from, { from: slot + this.alpha, membership });
  }
}

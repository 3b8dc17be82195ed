// What can be seen of the cluster after a step: plain data that never changes, so that any earlier step can be shown
// again.

import type { CoreStatus } from "../../paxos/teaching/core-status.js";
import type { Ballot, ReplicaId, Slot } from "../../paxos/terms/ballot.js";
import type { Accepted, Message } from "../../paxos/terms/message.js";
import type { Value } from "../../paxos/terms/value.js";
import type { Bug, ClockState, DiskState, LinkState } from "./moves.js";

/**
 * How many slots can be open at once (P5), so a change of the voters applies this many slots later. Servers have 64.
 */
export const ALPHA = 4;

/** The leases that leaders ask for, if they are switched on. Elections begin after 500 ms of silence. */
export const LEASE_TERMS = { ms: 400, drift: 0.1 } as const;

/** What one replica has in one slot of its log. `chosen`: known to be chosen, but a slot before it is missing. */
export interface Cell {
  readonly state: "accepted" | "chosen" | "executed";
  /** The ballot of the vote; 0 if the replica was only told the outcome, or has forgotten the ballot since. */
  readonly ballot: Ballot;
  readonly text: string;
  readonly isNoop: boolean;
  /** What the state machine answered, in a recorded run. */
  readonly result?: string;
}

export interface Pending {
  readonly text: string;
  /** When the client sent it. */
  readonly since: number;
}

/** What an acceptor has accepted in one go. */
export interface Vote {
  readonly ballot: Ballot;
  readonly slots: readonly Slot[];
  readonly texts: readonly string[];
}

/** The latest of these votes, with those that were cast at the same ballot. */
export function voteOf(votes: readonly Accepted[], textOf: (value: Value) => string): Vote | undefined {
  const ballot = votes.at(-1)?.ballot;
  if (ballot === undefined) return undefined;
  const latest = votes.filter((vote) => vote.ballot === ballot);
  return { ballot, slots: latest.map(({ slot }) => slot), texts: latest.map(({ value }) => textOf(value)) };
}

/** A write that has reached a disk, and that somebody has waited for. */
export interface Write {
  readonly at: ReplicaId;
  /** 0 if it has no new promise. */
  readonly promise: Ballot;
  readonly vote: Vote | undefined;
  /** It has the length of the leases that the replica grants. */
  readonly hasLease: boolean;
}

/** The answer to a client's read. */
export interface Reading {
  readonly at: ReplicaId;
  readonly register: string;
  /** It lacks a command that some replica had executed before the read began. */
  readonly isStale: boolean;
}

export interface ReplicaView extends Omit<CoreStatus, "accepted" | "learned"> {
  readonly id: ReplicaId;
  readonly life: "up" | "paused" | "down";
  readonly executedUpTo: Slot;
  /** The slots from 1 on. */
  readonly executed: readonly Cell[];
  readonly open: ReadonlyMap<Slot, Cell>;
  /** What it has accepted last; missing if nothing. */
  readonly vote?: Vote | undefined;
  /** The state that the executed commands have led to. */
  readonly register: string;
  readonly disk: DiskState;
  /** Something waits for the disk. */
  readonly isWriting: boolean;
  /** Commands of its own clients that are not known to be chosen, oldest first. */
  readonly pending: readonly Pending[];
  readonly clock?: ClockState;
  /** Whether a client waits for the answer to a read. */
  readonly isReading?: boolean;
  /** The true time at which, by its own clock, the lease ends that it holds as a leader or has granted to one. */
  readonly leaseEnd?: number;
  /** Why it has stopped by itself; empty if it has not. */
  readonly complaint: string;
}

/** A message on its way. */
export interface Flight {
  readonly id: number;
  readonly from: ReplicaId;
  readonly to: ReplicaId;
  readonly message: Message;
  readonly sentAt: number;
  /** Infinity: it waits for a paused replica. */
  readonly arrivesAt: number;
  /** For a heartbeat and its answer: what the leader is waiting for, if it is more than routine. */
  readonly purpose?: "read" | "lease";
}

/** A value that a majority has accepted at one ballot, whether anybody knows or not. */
export interface Decision {
  readonly text: string;
  readonly isNoop: boolean;
  readonly ballot: Ballot;
  readonly voters: readonly ReplicaId[];
  /** When the last vote that was needed was cast, in milliseconds. */
  readonly at: number;
}

/** Two answers to one question: what Paxos must never allow. */
export interface Contradiction {
  readonly slot: Slot;
  readonly texts: readonly [string, string];
}

/** Who votes from this slot on. */
export interface Period {
  readonly from: Slot;
  readonly voters: readonly ReplicaId[];
}

export interface WorldView {
  /** In milliseconds. */
  readonly now: number;
  readonly replicas: readonly ReplicaView[];
  readonly flights: readonly Flight[];
  /** Links that are not up, by `linkKey`. */
  readonly links: ReadonlyMap<string, LinkState>;
  /** In the order of their slots. The last one may not have begun. */
  readonly periods: readonly Period[];
  readonly decisions: ReadonlyMap<Slot, Decision>;
  readonly contradiction: Contradiction | null;
  readonly bugs: readonly Bug[];
  readonly hasLeases?: boolean;
}

export function linkKey(a: ReplicaId, b: ReplicaId): string {
  return a < b ? `${a}-${b}` : `${b}-${a}`;
}

export function linkOf(view: Pick<WorldView, "links">, a: ReplicaId, b: ReplicaId): LinkState {
  return view.links.get(linkKey(a, b)) ?? "up";
}

export function votersAt({ periods }: Pick<WorldView, "periods">, slot: Slot): readonly ReplicaId[] {
  return (periods.findLast(({ from }) => from <= slot) ?? periods[0]!).voters;
}

/** How many votes or promises are a majority in this slot. */
export function majorityAt(view: Pick<WorldView, "periods">, slot: Slot): number {
  return Math.floor(votersAt(view, slot).length / 2) + 1;
}

export function holdsLease({ role, leaseEnd = 0 }: ReplicaView, now: number): boolean {
  return role === "leader" && now < leaseEnd;
}

export function cellAt(replica: ReplicaView, slot: Slot): Cell | undefined {
  return replica.executed[slot - 1] ?? replica.open.get(slot);
}

/** The highest slot that any replica has something in. */
export function lastSlot(view: WorldView): Slot {
  return Math.max(0, ...view.replicas.flatMap(({ executedUpTo, open }) => [executedUpTo, ...open.keys()]));
}

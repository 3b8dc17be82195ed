// What the leader has in flight to each voter's disk: over the connection to a follower, or directly to its own disk.
// The limit for a voter is what has recently arrived there within a short time, so heartbeats never wait long behind
// values (P7).
import { Allowance } from "../../../base/allowance.js";
import type { ReplicaId, Slot } from "../../terms/ballot.js";
import { type Membership, makesPhase2Quorum } from "../../terms/membership.js";
import { retransmitTimeout } from "./retransmit-timeout.js";

/**
 * The most that all proposals in flight together may hold, roughly, however fast the replicas are. A single larger
 * command is sent alone. After a leader fails, its successor receives all of this in promises and proposes it again. If
 * that took longer than an election timeout, the cluster would be without a leader for a long time.
 */
export const MAX_IN_FLIGHT_BYTES = 8 << 20;
/** In units of T: how long a value may wait behind others. */
const TARGET_DELAY = 0.1;
/** In units of T: how long all values in flight together may take, at the rate that the last one has shown. */
const MAX_DELAY = 1;
/** Counted for each value in addition to its length, which limits the number of small values. */
const OVERHEAD_BYTES = 4 << 10;
/** In units of T: the lag at which a voter becomes far behind, and the lag at which that ends. */
const FAR_LAG = 4;
const NEAR_LAG = 1;

/** A proposal that was sent to one voter, and is not acknowledged yet. */
interface Inflight {
  readonly slot: Slot;
  /** For the leader's own disk: the value has arrived when this turn is synced. */
  readonly turn: number;
  /** The length of the value, plus `OVERHEAD_BYTES`. */
  readonly bytes: number;
  readonly sentAt: number;
  /** The latest heartbeat round when it was sent. */
  readonly round: number;
  /** Bytes that were already in flight when it was sent. */
  readonly ahead: number;
  /** An earlier copy was considered lost. The acknowledgement may be for that copy, so its timing says nothing. */
  readonly isCopy: boolean;
}

/** The proposals that are in flight to one voter, and how quickly that voter takes them. */
export class Progress {
  /** How many bytes may be in flight. It follows the delays of recent values. */
  allowance: Allowance;
  /** The values in flight, in the order in which they were sent. */
  parcels: Inflight[] = [];
  /** The sum of the `bytes` of `parcels`. */
  bytes = 0;
  /** How long the value that arrived last took, in milliseconds. */
  lately = 0;
  /** How many times in a row values were counted as lost. It is reset when a value that was sent only once arrives. */
  losses = 0;
  /** The highest slot that was counted as lost. Values up to it may be copies. */
  lostUpTo: Slot = 0;
  /**
   * The slot of the oldest value, once a heartbeat that was sent after it has been acknowledged; 0 if there is none.
   * The wait for its own acknowledgement counts from then.
   */
  overtaken: Slot = 0;
  /** When that was noticed. */
  overtakenAt = 0;
  /** The round of that heartbeat. */
  overtakenBy = 0;
  /** When a long message last made progress on the connection. */
  movedAt = Number.NEGATIVE_INFINITY;
  /** The same, but even if that earns this voter no patience, because its link is much slower than the others (E8). */
  carriedAt = Number.NEGATIVE_INFINITY;
  /**
   * Whether this voter lacks a proposal that was lost or had no room. It gets no new proposals until those have been
   * sent.
   */
  isBehind = false;
  /**
   * How many of this turn's proposals this voter had room for. They are always the first ones. It is 0 between turns.
   */
  fresh = 0;
  /** Whether this voter takes so long to learn what is chosen that it gets values only while it is needed (P9). */
  isFarBehind = false;
  /** The commit index that this voter is to reach next, and since when it has been the leader's; null at first. */
  goal: { readonly slot: Slot; readonly since: number } | null = null;
  readonly maxDelayMs: number;

  constructor(electionMs: number) {
    this.maxDelayMs = MAX_DELAY * electionMs;
    this.allowance = new Allowance(MAX_IN_FLIGHT_BYTES, electionMs * TARGET_DELAY);
  }

  hasRoom(length: number): boolean {
    return !this.isBehind && this.allowance.admits(this.bytes, length);
  }

  /** Whether it has as much in flight as is ever allowed. */
  get isFull(): boolean {
    return this.bytes >= MAX_IN_FLIGHT_BYTES;
  }

  /** Counts a value as in flight if there is room for it, and returns whether there was. */
  take(slot: Slot, length: number, round: number, now: number): boolean {
    if (this.hasRoom(length)) this.add(slot, 0, length, round, now);
    else this.isBehind = true;
    return !this.isBehind;
  }

  add(slot: Slot, turn: number, length: number, round: number, now: number): void {
    const bytes = length + OVERHEAD_BYTES;
    const isCopy = slot <= this.lostUpTo;
    this.parcels.push({ slot, turn, bytes, sentAt: now, round, ahead: this.bytes, isCopy });
    this.bytes += bytes;
  }

  has(slot: Slot): boolean {
    for (const entry of this.parcels) if (entry.slot === slot) return true;
    return false;
  }

  /** A follower has acknowledged all slots up to `upTo`, and those in `slots`. */
  acknowledged(upTo: Slot, slots: readonly Slot[], now: number): void {
    arrive(this, (entry) => entry.slot <= upTo || slots.includes(entry.slot), now);
  }

  /** The leader's own disk has everything up to `turn`. */
  synced(turn: number, now: number): void {
    arrive(this, (entry) => entry.turn <= turn, now);
  }

  /**
   * The voter has acknowledged the heartbeats up to round `heard`, so the values sent before them have left the link. A
   * value that is still not acknowledged after another `ms` counts as lost. The wait is longer if the disk has recently
   * been slow, and doubles each time in a row, because a slow disk looks like a loss.
   */
  loseLate(heard: number, ms: number, now: number): void {
    const first = this.parcels[0];
    if (first === undefined || first.round >= heard) return;
    if (this.overtaken !== first.slot) {
      this.overtaken = first.slot;
      this.overtakenAt = now;
      this.overtakenBy = heard;
    } else if (now - this.overtakenAt >= retransmitTimeout(ms, first.bytes, this.lately) * 2 ** this.losses) {
      this.losses += 1;
      this.overtaken = 0;
      lose(this, (entry) => entry.round < this.overtakenBy);
    }
  }

  /** There is a new connection. Everything sent over the old one may be lost. */
  loseAll(): void {
    lose(this, () => true);
  }

  /**
   * At some time between `at` and `now`, the disk of this voter had all slots up to `syncedUpTo`. In doubt, the voter
   * stays as it is, so that it does not flap.
   */
  followLag(syncedUpTo: Slot, at: number, chosenUpTo: Slot, electionMs: number, now: number): void {
    if (this.goal === null || syncedUpTo >= this.goal.slot) {
      this.isFarBehind &&= now - (this.goal?.since ?? now) > NEAR_LAG * electionMs;
      this.goal = { slot: chosenUpTo, since: now };
    } else {
      this.isFarBehind ||= at - this.goal.since > FAR_LAG * electionMs;
    }
  }

  /** How long the oldest value has been in flight; 0 if there is none. */
  age(now: number): number {
    const first = this.parcels[0];
    return first === undefined ? 0 : now - first.sentAt;
  }

  copy(): Progress {
    const copy = Object.assign(Object.create(Progress.prototype) as Progress, this);
    copy.allowance = this.allowance.copy();
    copy.parcels = [...this.parcels];
    return copy;
  }
}

function arrive(progress: Progress, hasArrived: (entry: Inflight) => boolean, now: number): void {
  let kept = 0;
  for (const entry of progress.parcels) {
    if (!hasArrived(entry)) {
      progress.parcels[kept++] = entry;
      continue;
    }
    progress.bytes -= entry.bytes;
    if (entry.isCopy) continue;
    progress.lately = now - entry.sentAt;
    progress.losses = 0;
    progress.allowance.arrived(entry.sentAt, entry.ahead, now);
    // Values that each go alone would raise the limit until a burst took many seconds on a thin link. A slow disk is
    // left alone, since it may well take more at a time.
    if (progress.lately > progress.maxDelayMs && progress.carriedAt > entry.sentAt)
      progress.allowance.limitTo(((entry.ahead + entry.bytes) * progress.maxDelayMs) / progress.lately, now);
  }
  progress.parcels.length = kept;
}

function lose(progress: Progress, isLost: (entry: Inflight) => boolean): void {
  for (const entry of progress.parcels)
    if (isLost(entry)) progress.lostUpTo = Math.max(progress.lostUpTo, entry.slot);
  progress.parcels = progress.parcels.filter((entry) => !isLost(entry));
  progress.bytes = progress.parcels.reduce((sum, { bytes }) => sum + bytes, 0);
  progress.isBehind = true;
}

/** The progress of all voters at one ballot. */
export class ProgressTracker {
  /** The leader's id. */
  readonly self: ReplicaId;
  /** The election timeout T, from which the limit for each new voter starts. */
  readonly electionMs: number;
  /** The other voters, as `reach` was last given them. They are the keys of `others`. */
  reached: readonly ReplicaId[];
  /** The progress of the leader's own disk. */
  own: Progress;
  /** The progress of each other voter. */
  others = new Map<ReplicaId, Progress>();
  /** Whether a witness and the voters that are far behind get values too. It is decided anew in each turn. */
  needsAllVoters = false;
  /** Whether no quorum can vote until a voter that declines has caught up (P9). It is decided with the above. */
  waitsForCatchUp = false;
  /** When that was last true. */
  waitedAt = Number.NEGATIVE_INFINITY;

  constructor(others: readonly ReplicaId[], self: ReplicaId, electionMs: number) {
    this.self = self;
    this.electionMs = electionMs;
    this.own = new Progress(electionMs);
    this.reached = others;
    for (const voter of others) this.others.set(voter, new Progress(electionMs));
  }

  /** The other voters may have changed. A new voter counts as behind, so it gets all proposals in flight. */
  reach(others: readonly ReplicaId[]): void {
    if (others === this.reached) return;
    this.reached = others;
    for (const voter of this.others.keys()) if (!others.includes(voter)) this.others.delete(voter);
    for (const voter of others) {
      if (this.others.has(voter)) continue;
      const progress = new Progress(this.electionMs);
      progress.isBehind = true;
      this.others.set(voter, progress);
    }
  }

  to(voter: ReplicaId): Progress {
    return this.others.get(voter)!;
  }

  /** Counts a proposal as in flight to the leader's own disk, and to each other voter that has room for it. */
  propose(slot: Slot, turn: number, length: number, round: number, now: number): void {
    this.own.add(slot, turn, length, round, now);
    for (const progress of this.others.values())
      if (progress.take(slot, length, round, now)) progress.fresh += 1;
  }

  /**
   * Whether a quorum has room for `length` bytes. So one slow disk does not delay commits, unless it is the leader's
   * own and too much is waiting for it (P7).
   */
  keepUp(membership: Membership, length: number): boolean {
    if (this.own.isFull) return false;
    let ready = 0;
    for (const voter of membership.voters) {
      if ((voter === this.self ? this.own : this.others.get(voter)!).hasRoom(length)) ready += 1;
    }
    return makesPhase2Quorum(membership, ready);
  }

  copy(): ProgressTracker {
    const copy = Object.assign(Object.create(ProgressTracker.prototype) as ProgressTracker, this);
    copy.own = this.own.copy();
    copy.others = new Map();
    for (const [voter, progress] of this.others) copy.others.set(voter, progress.copy());
    return copy;
  }
}

// Limits how much data the leader has in flight to each voter's disk: over the connection to a follower, or directly to
// the leader's own disk. The limit is what has recently arrived within a short time (P7), so heartbeats never wait long
// behind values.
import { Allowance } from "../../../base/allowance.js";
import type { ReplicaId, Slot } from "../../terms/ballot.js";
import { type Membership, makesPhase2Quorum } from "../../terms/membership.js";
import { retransmitTimeout } from "./retransmit-timeout.js";

/**
 * The most that all proposals in flight together may hold, roughly, however fast the replicas are. A single larger
 * command is sent alone. After a leader fails, its successor receives all of this in promises and proposes it again. If
 * that took longer than an election timeout, the cluster would be without a leader for a long time.
 */
export const IN_FLIGHT_BYTES = 8 << 20;
/** In units of T: how long a value may wait behind others. */
const TARGET_DELAY = 0.1;
/** Counted for each value in addition to its length, which limits the number of small values. */
const OVERHEAD_BYTES = 4 << 10;

interface Inflight {
  readonly slot: Slot;
  /** For the leader's own disk: the value has arrived when this turn is synced. */
  readonly turn: number;
  readonly bytes: number;
  readonly sentAt: number;
  /** The latest heartbeat round when it was sent. */
  readonly round: number;
  /** Bytes that were already in flight when it was sent. */
  readonly ahead: number;
  /** An earlier copy was considered lost. The acknowledgement may be for that copy, so its timing says nothing. */
  readonly isCopy: boolean;
}

export class Progress {
  allowance: Allowance;
  /** In the order in which they were sent. */
  parcels: Inflight[] = [];
  bytes = 0;
  /** How long the parcel that arrived last took, in milliseconds. */
  lately = 0;
  /** How many times in a row something was considered lost. Reset when a value that was sent only once arrives. */
  losses = 0;
  /** The highest slot that was considered lost. */
  lostUpTo: Slot = 0;
  /**
   * The oldest parcel, as of the moment when a heartbeat sent after it was first seen to have arrived; that moment; and
   * the round of that heartbeat.
   */
  overtaken: Slot = 0;
  overtakenAt = 0;
  overtakenBy = 0;
  /** When a long message last made progress on the connection. */
  movedAt = Number.NEGATIVE_INFINITY;
  /** Some proposal was lost, or was not sent because there was no room. */
  isBehind = false;
  /** How many of this turn's proposals there was room for. They are always the first ones. */
  fresh = 0;

  constructor(electionMs: number) {
    this.allowance = new Allowance(IN_FLIGHT_BYTES, electionMs * TARGET_DELAY);
  }

  hasRoom(length: number): boolean {
    return !this.isBehind && this.allowance.admits(this.bytes, length);
  }

  /** Whether it has as much in flight as is ever allowed. */
  get isFull(): boolean {
    return this.bytes >= IN_FLIGHT_BYTES;
  }

  /** Returns false if there is no room for the value at the moment. */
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
    for (const parcel of this.parcels) if (parcel.slot === slot) return true;
    return false;
  }

  /** A follower has acknowledged all slots up to `upTo`, and those in `slots`. */
  acknowledged(upTo: Slot, slots: readonly Slot[], now: number): void {
    arrive(this, (parcel) => parcel.slot <= upTo || slots.includes(parcel.slot), now);
  }

  /** The leader's own disk has everything up to `turn`. */
  synced(turn: number, now: number): void {
    arrive(this, (parcel) => parcel.turn <= turn, now);
  }

  /**
   * Heartbeats up to round `heard` have arrived, so values sent before them are no longer in transit. A value that is
   * still not acknowledged after another `ms` counts as lost; the wait is longer if the disk has recently been slow. We
   * cannot tell a slow disk from a loss, so the wait doubles each time in a row.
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
      lose(this, (parcel) => parcel.round < this.overtakenBy);
    }
  }

  /** There is a new connection. Everything sent over the old one may be lost. */
  loseAll(): void {
    lose(this, () => true);
  }

  /** How long the oldest parcel has been in flight; 0 if there is none. */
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

function arrive(flow: Progress, hasArrived: (parcel: Inflight) => boolean, now: number): void {
  let kept = 0;
  for (const parcel of flow.parcels) {
    if (!hasArrived(parcel)) {
      flow.parcels[kept++] = parcel;
      continue;
    }
    flow.bytes -= parcel.bytes;
    if (parcel.isCopy) continue;
    flow.lately = now - parcel.sentAt;
    flow.losses = 0;
    flow.allowance.arrived(parcel.sentAt, parcel.ahead, now);
  }
  flow.parcels.length = kept;
}

function lose(flow: Progress, isLost: (parcel: Inflight) => boolean): void {
  for (const parcel of flow.parcels) if (isLost(parcel)) flow.lostUpTo = Math.max(flow.lostUpTo, parcel.slot);
  flow.parcels = flow.parcels.filter((parcel) => !isLost(parcel));
  flow.bytes = flow.parcels.reduce((sum, { bytes }) => sum + bytes, 0);
  flow.isBehind = true;
}

/** The flows to all voters at one ballot. */
export class ProgressTracker {
  readonly self: ReplicaId;
  readonly electionMs: number;
  /** The other voters, as they were last given. */
  reached: readonly ReplicaId[];
  /** To the leader's own disk. */
  own: Progress;
  /** To the disks of the other voters. */
  others = new Map<ReplicaId, Progress>();

  constructor(others: readonly ReplicaId[], self: ReplicaId, electionMs: number) {
    this.self = self;
    this.electionMs = electionMs;
    this.own = new Progress(electionMs);
    this.reached = others;
    for (const voter of others) this.others.set(voter, new Progress(electionMs));
  }

  /** Call this when the other voters may have changed. A new one gets all proposals in flight. */
  reach(others: readonly ReplicaId[]): void {
    if (others === this.reached) return;
    this.reached = others;
    for (const voter of this.others.keys()) if (!others.includes(voter)) this.others.delete(voter);
    for (const voter of others) {
      if (this.others.has(voter)) continue;
      const flow = new Progress(this.electionMs);
      flow.isBehind = true;
      this.others.set(voter, flow);
    }
  }

  to(voter: ReplicaId): Progress {
    return this.others.get(voter)!;
  }

  /** Sends a proposal to the leader's own disk, and to each of the other voters that has room for it. */
  propose(slot: Slot, turn: number, length: number, round: number, now: number): void {
    this.own.add(slot, turn, length, round, now);
    for (const flow of this.others.values()) if (flow.take(slot, length, round, now)) flow.fresh += 1;
  }

  /**
   * Whether a quorum has room for `length` bytes. One slow disk delays nobody (P7), unless it is the leader's own and
   * too much is waiting for it.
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
    for (const [voter, flow] of this.others) copy.others.set(voter, flow.copy());
    return copy;
  }
}

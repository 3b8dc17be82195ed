// Keeps the time of the leases while the replica here leads, and proposes to end those that have expired. Rules:
// nothing is renewed before the command that makes earlier leaders' expiries void has been executed, and every lease
// then starts with its full TTL (F18); a lease is renewed only after a quorum has confirmed who leads.
import type { KvAnswer, KvCommand, KvQuery, KvResult } from "../state/commands.js";
import type { Lease } from "../state/lease.js";
import type { Leases } from "../state/leases.js";
import { Expiries } from "./expiries.js";
import { INTERVAL_MS, LeaseDeadlines } from "./lease-deadlines.js";

/** Leases that are ended per millisecond, so that clients' commands keep most of the time. */
const PACE = 10.8;
/** Leases that one command ends at most, so that executing it takes a few milliseconds. */
const BATCH = 1_000;
/** While so many leases are being ended, no more are begun. */
const MOST_IN_FLIGHT = 5_000;
/** The pace is kept over this time: what is late by more is not made up for. */
const LATEST_MS = 1_000;
const PAUSE_MS = 25;
const RETRY_MS = 50;
/** Leases given their full TTL between two pauses. */
const SLICE = 10_000;

/** This replica does not lead, or no longer. The question must be repeated at the new leader. */
export class NotLeading extends Error {
  override readonly name = "NotLeading";
}

/** As in `replica/`. */
export interface LeaseClock {
  now(): number;
  at(at: number, task: () => void): unknown;
  cancel(handle: unknown): void;
}

/** The replica whose state has the leases. */
export interface LeaseReplica {
  /** The ballot with which it leads; 0: it does not. */
  readonly leadingBallot: number;
  propose(command: KvCommand): Promise<KvResult>;
  /** Linearizable. */
  read(query: KvQuery): Promise<KvAnswer>;
}

/** The part of the state that has the leases: `KvMachine`. */
export interface LeaseState {
  readonly leases: Leases;
  /** Called when a snapshot has replaced them. */
  onLeasesReplaced: () => void;
}

export interface LeaseKeeperOptions {
  readonly replica: LeaseReplica;
  readonly clock: LeaseClock;
  readonly state: LeaseState;
}

export class LeaseKeeper {
  readonly #options: LeaseKeeperOptions;
  #term: Term | null = null;
  /** Those of the last term. */
  #expiries: Expiries | null = null;
  /** Number of renewals, for the metrics. */
  renewed = 0;

  constructor(options: LeaseKeeperOptions) {
    this.#options = options;
    options.state.onLeasesReplaced = () => this.update();
  }

  /** To be called when the leader has changed. */
  update(): void {
    if (this.#term?.isCurrent) return;
    const ballot = this.#options.replica.leadingBallot;
    this.#term?.stop();
    this.#term = ballot === 0 ? null : new Term(this.#expiriesOf(ballot), this.#options);
  }

  #expiriesOf(ballot: number): Expiries {
    if (this.#expiries?.ballot === ballot) return this.#expiries;
    const { replica, state, clock } = this.#options;
    const expiries: Expiries = new Expiries(ballot, {
      isLeading: () => this.#expiries === expiries && replica.leadingBallot === ballot,
      exists: (lease) => state.leases.has(lease),
      propose: (command) =>
        replica.propose(command).then(
          () => true,
          () => pause(clock, RETRY_MS).then(() => false),
        ),
    });
    this.#expiries = expiries;
    return expiries;
  }

  stop(): void {
    this.#term?.stop();
    this.#term = null;
    this.#expiries = null;
  }

  /** Returns the lease's TTL in seconds; 0: there is no such lease. Rejects with `NotLeading`, or as a read does. */
  async renew(id: bigint): Promise<number> {
    const ttl = await this.#current().renew(id);
    if (ttl > 0) this.renewed += 1;
    return ttl;
  }

  /** Returns the seconds that are left; null: there is no such lease. Rejects like `renew`. */
  remaining(id: bigint): Promise<number | null> {
    return this.#current().remaining(id);
  }

  #current(): Term {
    this.update();
    if (this.#term === null) throw new NotLeading("this replica does not lead");
    return this.#term;
  }
}

/** The time in which the replica leads with one ballot, and no snapshot replaces its state. */
class Term {
  readonly #ballot: number;
  readonly #options: LeaseKeeperOptions;
  readonly #leases: Leases;
  readonly #deadlines: LeaseDeadlines;
  /** Expired leases that are being ended. Others whose time is over can still be renewed until it is their turn. */
  readonly #expired: Expiries;
  #begun: Promise<void> | null = null;
  #keepsTime = false;
  #isEnding = false;
  #timer: unknown = null;
  #isStopped = false;

  constructor(expired: Expiries, options: LeaseKeeperOptions) {
    this.#ballot = expired.ballot;
    this.#expired = expired;
    this.#options = options;
    this.#leases = options.state.leases;
    this.#deadlines = new LeaseDeadlines(options.clock.now());
    this.#leases.onGrant = (lease) => {
      if (this.#keepsTime) this.#start(lease);
      else this.#beginSoon();
    };
    if (this.#leases.size > 0) this.#beginSoon();
  }

  stop(): void {
    this.#isStopped = true;
    this.#leases.onGrant = () => {};
    if (this.#timer !== null) this.#options.clock.cancel(this.#timer);
    this.#expired.wake();
  }

  get isCurrent(): boolean {
    const { replica, state } = this.#options;
    return !this.#isStopped && replica.leadingBallot === this.#ballot && state.leases === this.#leases;
  }

  #check(): void {
    if (!this.isCurrent) throw new NotLeading("this replica leads no longer");
  }

  async renew(id: bigint): Promise<number> {
    const lease = await this.#confirmed(id);
    if (lease === null) return 0;
    this.#start(lease);
    return lease.ttl;
  }

  async remaining(id: bigint): Promise<number | null> {
    const lease = await this.#confirmed(id);
    if (lease === null) return null;
    const now = this.#options.clock.now();
    const endsAt = this.#deadlines.get(lease) ?? now + 1000 * lease.ttl;
    return Math.max(0, Math.floor((endsAt - now) / 1000));
  }

  /** Returns the lease, if there is one, after a quorum has confirmed that this replica led since the call. */
  async #confirmed(id: bigint): Promise<Lease | null> {
    await this.#options.replica.read({ kind: "lease", id, keys: false });
    this.#check();
    if (this.#leases.get(id) === undefined) return null;
    await this.#begin();
    for (;;) {
      this.#check();
      const lease = this.#leases.get(id);
      if (lease === undefined) return null;
      if (!this.#expired.has(lease)) return lease;
      await this.#expired.changed();
    }
  }

  #start(lease: Lease): void {
    // Whole numbers take no memory of their own.
    this.#deadlines.extend(lease, Math.ceil(this.#options.clock.now() + 1000 * lease.ttl));
  }

  #beginSoon(): void {
    // If it fails, this term is over.
    this.#begin().catch(() => {});
  }

  #begin(): Promise<void> {
    this.#begun ??= this.#beginTimes();
    return this.#begun;
  }

  async #beginTimes(): Promise<void> {
    const { replica, clock } = this.#options;
    while (this.#leases.begun !== this.#ballot) {
      this.#check();
      // Repeating it has no further effect.
      await replica.propose({ kind: "leaseTimes", ballot: this.#ballot }).catch(() => pause(clock, RETRY_MS));
    }
    this.#check();
    this.#keepsTime = true;
    const leases = [...this.#leases.all()];
    for (let i = 0; i < leases.length; i += 1) {
      this.#start(leases[i]!);
      if (i % SLICE === SLICE - 1) await pause(clock, 0);
    }
    this.#look();
  }

  /** Looks for expired leases, and will do so again. */
  #look(): void {
    if (!this.isCurrent) return;
    const { clock } = this.#options;
    const now = clock.now();
    this.#deadlines.tidy(this.#leases.size, (lease) => !lease.hasEnded);
    if (!this.#isEnding) void this.#endExpired();
    this.#timer = clock.at(now + INTERVAL_MS, () => this.#look());
  }

  /** Ends leases at a steady pace, however long each command takes. */
  async #endExpired(): Promise<void> {
    const { clock } = this.#options;
    this.#isEnding = true;
    let pacedUntil = clock.now() - PAUSE_MS;
    while (this.isCurrent) {
      pacedUntil = Math.max(pacedUntil, clock.now() - LATEST_MS);
      const { leases, cost } = this.#takeExpired(Math.min(BATCH, PACE * (clock.now() - pacedUntil)));
      if (leases.length === 0) break;
      pacedUntil += cost / PACE;
      void this.#expired.end(leases);
      do await pause(clock, Math.max(PAUSE_MS, pacedUntil - clock.now()));
      while (this.isCurrent && this.#expired.size >= MOST_IN_FLIGHT);
    }
    this.#isEnding = false;
  }

  /** Returns expired leases up to this cost, but at least one if there is any. A lease costs as much as its keys. */
  #takeExpired(limit: number): { leases: readonly Lease[]; cost: number } {
    const now = this.#options.clock.now();
    const leases: Lease[] = [];
    let cost = 0;
    while (cost < Math.max(1, limit)) {
      const lease = this.#deadlines.takeEnded(now);
      if (lease === null) break;
      if (lease.hasEnded) continue;
      leases.push(lease);
      cost += Math.max(1, lease.size);
    }
    return { leases, cost };
  }
}

function pause(clock: LeaseClock, ms: number): Promise<void> {
  return new Promise((resolve) => {
    clock.at(clock.now() + ms, resolve);
  });
}

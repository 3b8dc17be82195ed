// Keeps the time of the leases while the replica here leads, and proposes to end those that have expired. Rules:
// nothing is renewed before the command that makes earlier leaders' expiries void has been executed, and every lease
// then starts with its full TTL (F18), or with what its checkpoint says; a lease is renewed only after a quorum has
// confirmed who leads.
import type { Timers } from "../../../base/clock.js";
import { sleep } from "../../../base/wait.js";
import type { StoreSizes } from "../sizes.js";
import { MEMBER } from "../state/accounts.js";
import type { KvAnswer, KvCommand, KvQuery, KvResult } from "../state/commands.js";
import type { Lease } from "../state/lease.js";
import type { Leases } from "../state/leases.js";
import { Expiries } from "./expiries.js";
import { LeaseCheckpoints } from "./lease-checkpoints.js";
import { INTERVAL_MS, LeaseDeadlines } from "./lease-deadlines.js";

/** Leases that are ended per millisecond, so that clients' commands keep most of the time. */
const PACE = 6;
/** While so many leases are being ended, no more are begun. */
const MOST_IN_FLIGHT = 5_000;
/** The pace is kept over this time: what is late by more is not made up for. */
const LATEST_MS = 1_000;
const PAUSE_MS = 25;
const RETRY_MS = 50;
/** A checkpoint is due when the next leader would add this part of the TTL to a lease, or this much time. */
const CHECKPOINT_PART = 0.1;
const CHECKPOINT_LATEST_MS = 300_000;

/** This replica does not lead, or no longer. The question must be repeated at the new leader. */
export class NotLeading extends Error {
  override readonly name = "NotLeading";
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
  readonly sizes: StoreSizes;
  readonly leases: Leases;
  /** Their clients renew them in another cluster. The migration's last step grants them anew. */
  readonly isMigrating: boolean;
  /** Called when a snapshot has replaced them. */
  onLeasesReplaced: () => void;
}

export interface LeaseKeeperOptions {
  readonly replica: LeaseReplica;
  readonly clock: Timers;
  readonly state: LeaseState;
  /** How often the leader looks for leases that need a checkpoint. Default: it writes none. */
  readonly checkpointMs?: number | undefined;
}

/** What a leader has proposed with one ballot. It may still be executed after a snapshot has replaced the state. */
interface Proposed {
  readonly expiries: Expiries;
  readonly checkpoints: LeaseCheckpoints;
}

export class LeaseKeeper {
  readonly #options: LeaseKeeperOptions;
  #term: Term | null = null;
  /** With the ballot of the last term. */
  #proposed: Proposed | null = null;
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
    this.#term = null;
    if (ballot === 0) return;
    const before = this.#proposed;
    this.#proposed = before?.expiries.ballot === ballot ? before : this.#nothingProposed(ballot);
    this.#term = new Term(this.#proposed, this.#proposed !== before, this.#options);
  }

  #nothingProposed(ballot: number): Proposed {
    const { replica, state, clock } = this.#options;
    const isLeading = (): boolean => this.#proposed === proposed && replica.leadingBallot === ballot;
    const propose = (command: KvCommand): Promise<boolean> =>
      replica.propose(command).then(
        () => true,
        () => sleep(clock, RETRY_MS).then(() => false),
      );
    const proposed: Proposed = {
      expiries: new Expiries(ballot, { isLeading, propose, exists: (lease) => state.leases.has(lease) }),
      checkpoints: new LeaseCheckpoints(ballot, {
        isLeading,
        propose,
        leases: () => state.leases,
        batch: state.sizes.commandLeases,
      }),
    };
    return proposed;
  }

  stop(): void {
    this.#term?.stop();
    this.#term = null;
    this.#proposed = null;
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
    if (this.#term === null) throw new NotLeading("this member does not lead");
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
  readonly #checkpoints: LeaseCheckpoints;
  /** Only the first term of a ballot trusts the checkpoints: a snapshot may bring back some that renewals removed. */
  readonly #isFirst: boolean;
  #begun: Promise<void> | null = null;
  #keepsTime = false;
  #isEnding = false;
  #timer: unknown = null;
  #checkpointTimer: unknown = null;
  #isStopped = false;

  constructor({ expiries, checkpoints }: Proposed, isFirst: boolean, options: LeaseKeeperOptions) {
    this.#ballot = expiries.ballot;
    this.#expired = expiries;
    this.#checkpoints = checkpoints;
    this.#isFirst = isFirst;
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
    for (const timer of [this.#timer, this.#checkpointTimer])
      if (timer !== null) this.#options.clock.cancel(timer);
    this.#expired.wake();
  }

  get isCurrent(): boolean {
    const { replica, state } = this.#options;
    return !this.#isStopped && replica.leadingBallot === this.#ballot && state.leases === this.#leases;
  }

  #check(): void {
    if (!this.isCurrent) throw new NotLeading("this member leads no longer");
  }

  async renew(id: bigint): Promise<number> {
    const lease = await this.#confirmed(id);
    if (lease === null) return 0;
    this.#start(lease);
    if (this.#checkpoints.has(lease)) {
      await this.#checkpoints.write(lease, 0);
      this.#check();
    }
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
    await this.#options.replica.read({ kind: "lease", id, keys: false, caller: MEMBER });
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

  #start(lease: Lease, ms = 1000 * lease.ttl): void {
    // Whole numbers take no memory of their own.
    this.#deadlines.extend(lease, Math.ceil(this.#options.clock.now() + ms));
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
      await replica.propose({ kind: "leaseTimes", ballot: this.#ballot }).catch(() => sleep(clock, RETRY_MS));
    }
    this.#check();
    this.#keepsTime = true;
    await this.#forEachLease((lease) => {
      this.#start(lease, this.#isFirst ? this.#leases.remainingMs(lease.id) : undefined);
    });
    this.#look();
    this.#checkpointLater();
  }

  async #forEachLease(visit: (lease: Lease) => void): Promise<void> {
    const leases = [...this.#leases.values()];
    const slice = this.#options.state.sizes.visitedLeases;
    for (let i = 0; i < leases.length && this.isCurrent; i += 1) {
      if (!leases[i]!.hasEnded) visit(leases[i]!);
      if (i % slice === slice - 1) await sleep(this.#options.clock, 0);
    }
  }

  #checkpointLater(): void {
    const { clock, checkpointMs } = this.#options;
    if (checkpointMs === undefined || !this.isCurrent) return;
    this.#checkpointTimer = clock.at(clock.now() + checkpointMs, () => {
      void this.#checkpoint(checkpointMs).then(() => this.#checkpointLater());
    });
  }

  /** Small differences are left alone, because the next renewal of a lease with a checkpoint takes a command, too. */
  async #checkpoint(leastMs: number): Promise<void> {
    let written: Promise<void> | undefined;
    await this.#forEachLease((lease) => {
      const ttlMs = 1000 * lease.ttl;
      const remainingMs = Math.ceil((this.#deadlines.get(lease) ?? 0) - this.#options.clock.now());
      const addedMs = (this.#leases.remainingMs(lease.id) ?? ttlMs) - remainingMs;
      const dueMs = Math.max(leastMs, Math.min(CHECKPOINT_PART * ttlMs, CHECKPOINT_LATEST_MS));
      if (remainingMs > 0 && addedMs >= dueMs) written = this.#checkpoints.write(lease, remainingMs);
    });
    await written;
  }

  /** Looks for expired leases, and will do so again. */
  #look(): void {
    if (!this.isCurrent) return;
    const { clock } = this.#options;
    const now = clock.now();
    this.#deadlines.tidy(this.#leases.size, (lease) => !lease.hasEnded);
    if (!this.#isEnding && !this.#options.state.isMigrating) void this.#endExpired();
    this.#timer = clock.at(now + INTERVAL_MS, () => this.#look());
  }

  /** Ends leases at a steady pace, however long each command takes. */
  async #endExpired(): Promise<void> {
    const { clock } = this.#options;
    this.#isEnding = true;
    let pacedUntil = clock.now() - PAUSE_MS;
    while (this.isCurrent) {
      pacedUntil = Math.max(pacedUntil, clock.now() - LATEST_MS);
      const { leases, cost } = this.#takeExpired(
        Math.min(this.#options.state.sizes.commandLeases, PACE * (clock.now() - pacedUntil)),
      );
      if (leases.length === 0) break;
      pacedUntil += cost / PACE;
      void this.#expired.end(leases);
      do await sleep(clock, Math.max(PAUSE_MS, pacedUntil - clock.now()));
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

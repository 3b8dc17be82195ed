// What all sessions of a replica share.

import { CallTimes } from "../../../base/call-times.js";
import { WitnessMachine, waitUntil } from "../../../library/for-products/replicas.js";
import { busy, refused, type SqlError } from "../../../sql/queries/sql-error.js";
import type { SomeReplica } from "../../../sql/writers/some-replica.js";
import { type GateAccess, WriteGate } from "../../../sql/writers/write-gate.js";
import type { Timeouts } from "../../../sql/writers/writer-queue.js";
import type { Snapshot, StateId } from "../../blocks/blocks.js";
import { MemoryBudget } from "../../engine/memory-budget.js";
import type { EngineSettings } from "../../engine/settings.js";
import { InPlace } from "../../tasks/in-place.js";
import { Observations } from "../../tasks/observations.js";
import type { Pages } from "../pages/pages.js";
import type { Chain } from "../pages/proposing/chain.js";
import type { ThreadPlatform } from "../workers/port.js";
import type { ThreadContext } from "../workers/thread.js";
import { ThreadPool } from "../workers/thread-pool.js";
import { Freshness } from "./freshness.js";
import { LockHolds } from "./lock-holds.js";
import { MemoryShares } from "./memory-shares.js";
import { OpenWork } from "./open-work.js";

const LONG_MIGRATION =
  "a statement in exclusively() has run for longer than statementTimeoutMs, and all writers wait for it: if it is stuck, restart this process";

export interface SessionTimeouts extends Timeouts {
  readonly statementTimeoutMs: number;
  readonly maxAgeMs?: number;
  readonly engine?: EngineSettings;
  /** Default: one of its own, without a limit. */
  readonly memory?: MemoryBudget;
}

/** Whoever has a turn of its own among this replica's writers. */
export interface TurnHolder {
  /** Only another call of the program's thread can end the turn in time (Y2). */
  readonly waitsForProgram: boolean;
}

export class Context implements GateAccess {
  readonly replica: SomeReplica;
  readonly pages: Pages;
  readonly timeouts: SessionTimeouts;
  readonly chain: Chain;
  readonly #freshness: Freshness;
  readonly gate: WriteGate;
  readonly threads: ThreadPool;
  readonly inPlace: InPlace;
  readonly memory: MemoryBudget;
  readonly memoryShares: MemoryShares;
  readonly observations = new Observations();
  /** The calls that have committed something, with their wait for the lock. */
  readonly writes = new CallTimes();
  readonly openWork: OpenWork = new OpenWork(this);
  readonly lockHolds: LockHolds;
  /** These streams are about to get their first temporary objects, and already count towards the limit on those. */
  readonly futureTenants = new Set<number>();
  /** The database's status shows these messages. Whoever raises one deletes it when it no longer applies. */
  readonly alarms = new Set<string>();
  /** Each run of the program's work in `exclusively` has a new symbol here. Between runs, it is null. */
  exclusiveWork: symbol | null = null;
  /**
   * This counts the calls that have failed with `SQLITE_BUSY`, as calls do without a majority. A live query that fails
   * tries again if the count has grown meanwhile.
   */
  busyCalls = 0;
  onFailure = (): void => {};
  /** The program's thread has given no sign of life for long (B4). */
  isProgramHung = false;
  /** Since when the transaction that has this replica's turn has waited for its client. Otherwise it is infinite. */
  silentSince = Number.POSITIVE_INFINITY;
  turnHolder: TurnHolder | null = null;
  /** This is the number of the newest stream. No number is used twice. */
  #streams = 0;

  constructor(replica: SomeReplica, pages: Pages, platform: ThreadPlatform, timeouts: SessionTimeouts) {
    const { clock } = replica;
    this.replica = replica;
    this.pages = pages;
    this.timeouts = timeouts;
    this.chain = pages.chain;
    this.gate = new WriteGate(this, timeouts.busyTimeoutMs);
    this.lockHolds = new LockHolds(this);
    this.memory = timeouts.memory ?? new MemoryBudget(Number.POSITIVE_INFINITY);
    this.memoryShares = new MemoryShares(this.memory);
    const forThreads: ThreadContext = {
      platform,
      clock,
      memory: this.memory,
      sqlNow: () => pages.now(),
      report: (fault, cause) => replica.report(fault, cause),
    };
    this.threads = new ThreadPool(forThreads, timeouts.busyTimeoutMs);
    this.inPlace = new InPlace(forThreads);
    this.#freshness = new Freshness(replica, pages, timeouts.maxAgeMs ?? 0);
    this.#freshness
      .keepUp(() => this.refusalOfWitness !== null)
      .catch((error: unknown) =>
        replica.report("this replica has stopped its background refresh for maxAgeMs", error),
      );
  }

  get refusalOfWitness(): Error | null {
    const { replica } = this;
    return replica.hasMachine && replica.machine instanceof WitnessMachine
      ? refused(replica.machine.refusal.message)
      : null;
  }

  /** Whether `pages` can be read now. */
  get hasState(): boolean {
    return this.replica.isReadable && this.replica.fenceReason === null && this.refusalOfWitness === null;
  }

  get position(): StateId {
    return this.pages.current.id;
  }

  get needsFence(): boolean {
    return !this.pages.unknownCommits.areSettled;
  }

  catchUp(): Promise<void> {
    const refusal = this.refusalOfWitness;
    if (refusal !== null) return Promise.reject(refusal);
    return this.needsFence ? this.#catchUpAndFence() : this.#freshness.catchUp();
  }

  /** Rule 9. The read comes first, so that a replica which is cut off or behind adds nothing to the log. */
  async #catchUpAndFence(): Promise<void> {
    await this.#freshness.catchUp();
    if (this.needsFence) await this.pages.unknownCommits.fence();
  }

  /** Pins a state that has all that was committed before the call. */
  async pinLatest(): Promise<Snapshot> {
    await this.catchUp();
    return this.pages.pin();
  }

  /** The same, but the state may be as old as `maxAgeMs` allows. A read may know a version that is fresh enough. */
  pinRecent(freshVersion = 0): Promise<Snapshot> {
    const isFresh = this.isFresh || this.#freshness.hasReached(freshVersion);
    return isFresh ? Promise.resolve(this.pages.pin()) : this.pinLatest();
  }

  /** Whether a read that follows the catch-up to this version needs no other. */
  hasReached(version: number): boolean {
    return !this.needsFence && this.#freshness.hasReached(version);
  }

  /** Until then, the program's reads need no catch-up. */
  get freshUntil(): number {
    return this.needsFence ? Number.NEGATIVE_INFINITY : this.#freshness.until;
  }

  get isFresh(): boolean {
    return this.replica.clock.now() < this.freshUntil;
  }

  /** For a call that has failed for another reason than its SQL. */
  noteFailure({ code }: SqlError): void {
    if (code === "SQLITE_BUSY") this.busyCalls += 1;
    this.onFailure();
  }

  /** After a start, no statement runs until the clock has been compared with another (T1). */
  async untilTimeIsReady(): Promise<void> {
    const { replica } = this;
    await waitUntil(replica, () => replica.isTimeReady, { at: this.gate.deadline() });
    replica.checkOpen();
    if (!replica.isTimeReady) throw busy("no other replica has confirmed the time: check the links to them");
  }

  newStream(): number {
    this.#streams += 1;
    return this.#streams;
  }

  /** For SQL without a time limit. Call the result when that has ended. */
  watchMigration(): () => void {
    const { clock } = this.replica;
    const timer = clock.at(clock.now() + this.timeouts.statementTimeoutMs, () =>
      this.raiseAlarm(LONG_MIGRATION),
    );
    return () => {
      clock.cancel(timer);
      this.alarms.delete(LONG_MIGRATION);
    };
  }

  raiseAlarm(alarm: string): void {
    this.alarms.add(alarm);
    this.replica.report(alarm);
  }
}

// When a replica may write: it has the write lock, has caught up, and no other has written during its exclusive work.
import { assert } from "../../base/assert.js";
import { waitUntil } from "../../library/for-products/replicas.js";
import { busy, SqlError } from "../queries/sql-error.js";
import type { SomeReplica } from "./some-replica.js";
import { type HandedOver, type OwnReservation, WriteLock } from "./write-lock.js";

export const NO_MAJORITY =
  "no majority agrees with the rows of this replica: start the replicas that are down, or call keepState " +
  "after comparing the files, since this one may be the healthy one";

/** A writer has waited in vain, although the cluster works. */
export class LockTimeout extends SqlError {}

/** Every write of this replica gets this until its exclusive work has ended, or runs again. */
export class Overtaken extends SqlError {
  constructor() {
    super(
      "SQLITE_BUSY",
      "another replica has written during exclusively(), because this one has lost the write lock: run it again",
    );
  }
}

/** Names a state of the database. Each commit leads to another. */
type Position = number | string | bigint;

/** What the gate needs of either form of the database. */
export interface GateAccess {
  readonly replica: SomeReplica;
  /** Null unless this replica is known to be a witness. */
  readonly refusalOfWitness: Error | null;
  /** This names the state that this replica has applied. */
  readonly position: Position;
  /** Resolves when this replica has every transaction that was committed before the call. */
  catchUp(): Promise<void>;
  /** Whether `catchUp` has to fence a commit whose outcome is unknown, however fresh the state is. */
  readonly needsFence?: boolean;
  /** Whether the thread that runs exclusive work hangs, while the replica goes on in another. */
  readonly isProgramHung?: boolean;
  /** Only a database whose transactions run on top of those in flight has a chain. */
  readonly chain?: GateChain;
}

interface GateChain extends HandedOver {
  /** Takes the place of `catchUp` after a grant, and calls that if it has to. */
  join(catchUp: () => Promise<void>): Promise<void>;
  /** Resolves when nothing is in flight. */
  confirm(): Promise<unknown>;
}

/** Exclusive work is run at most this many times. */
const MOST_RUNS = 3;

/** Work during which no other replica may write. */
export interface Exclusion {
  /** The state has this position unless another replica has written. Each commit of this replica moves it on. */
  expected: Position;
  /** It turns true once a write of this replica may have taken effect. From then on, the work is not run again. */
  mayHaveWritten: boolean;
  /** These are the outcomes of its entries in flight. */
  readonly undecided: Set<Promise<unknown>>;
}

export class WriteGate {
  readonly #access: GateAccess;
  readonly #timeoutMs: number;
  readonly lock: WriteLock;
  /** This replica last caught up, or joined the chain, after this grant. It never exceeds `lock.grants`. */
  #caughtUpGrant = 0;
  /** This counts the calls of `mark`, so it is also the latest mark. */
  #marks = 0;
  /** The state here has everything that was committed before this mark. It only grows, and never exceeds `#marks`. */
  #freshMark = 0;
  /** There is at most one exclusion at a time. It is set during a turn, and cleared when that run of the work ends. */
  #exclusion: Exclusion | null = null;
  /** It settles when all exclusive work requested so far has ended. New work waits for it. */
  #lastExclusive: Promise<unknown> = Promise.resolve();
  /**
   * It is true from the end of an overtaken run until the turn of the next one. The writers in between may be left from
   * the overtaken run, and the next run would repeat their writes.
   */
  #isBetweenRuns = false;
  #exclusiveSince = 0;
  /** Since when the present group or turn has been served. Between them, it is null. */
  servingSince: number | null = null;

  constructor(access: GateAccess, timeoutMs: number, reservation?: OwnReservation) {
    this.#access = access;
    this.#timeoutMs = timeoutMs;
    this.lock = new WriteLock(access.replica, {
      chain: access.chain,
      reservation,
      isMigrating: () => reservation?.isActive ?? this.isExclusive,
      isSuspended: () => this.isExclusive && access.isProgramHung === true,
    });
  }

  get isExclusive(): boolean {
    return this.#exclusion !== null;
  }

  /** Whether every commit has to go through `proposing`. */
  get checksCommits(): boolean {
    return this.isExclusive || this.#isBetweenRuns;
  }

  /** For how long the present writer or exclusive work has had the lock. It is null if there is none. */
  get heldMs(): number | null {
    const since = this.isExclusive ? this.#exclusiveSince : this.servingSince;
    return since === null || !this.lock.isHeld ? null : this.#access.replica.clock.now() - since;
  }

  /** Until when a write that arrives now may wait. */
  deadline(): number {
    return this.#access.replica.clock.now() + this.#timeoutMs;
  }

  timedOut(): SqlError {
    if (this.#access.replica.areStatesDivided) return busy(NO_MAJORITY);
    const text = `the database is locked, and nothing was written within ${this.#timeoutMs} ms`;
    const reason = this.#access.replica.explain();
    return reason === ""
      ? new LockTimeout("SQLITE_BUSY", `${text}: other transactions held the write lock`)
      : busy(text + reason);
  }

  /** Resolves with true once a trial is likely to count, or with false at the deadline. Call `lock.need` first. */
  async untilReady(deadline: number): Promise<boolean> {
    const { replica } = this.#access;
    const { lock } = this;
    const isReady = (): boolean =>
      (lock.isHeld && replica.isTimeReady) || this.#access.refusalOfWitness !== null;
    if (!isReady()) await waitUntil(replica, isReady, { at: deadline });
    replica.checkOpen();
    const refusal = this.#access.refusalOfWitness;
    if (refusal !== null) throw refusal;
    if (replica.clock.now() >= deadline) return false;
    const { grants } = lock;
    const catchUp = (): Promise<void> => this.refreshing(this.#access.catchUp());
    if (this.#caughtUpGrant !== grants) await (this.#access.chain?.join(catchUp) ?? catchUp());
    this.#caughtUpGrant = grants;
    if (!lock.isHeld) return this.untilReady(deadline);
    if (this.#exclusion !== null) await lock.reserve();
    return true;
  }

  /** Notes the present moment, for `catchUpTo`. */
  mark(): number {
    this.#marks += 1;
    return this.#marks;
  }

  /**
   * With a chain, neither a grant nor the turn before catches up, so a writer does that while it waits. If this fails,
   * `catchUpTo` tries again, and reports the error.
   */
  catchUpEarly(): Promise<unknown> | undefined {
    return this.#access.chain && Promise.allSettled([this.refreshing(this.#access.catchUp())]);
  }

  /** Resolves when this replica has every transaction that was committed before the `mark`. */
  async catchUpTo(mark: number): Promise<void> {
    if (mark > this.#freshMark || this.#access.needsFence) await this.refreshing(this.#access.catchUp());
  }

  /** For a read or a command that has just begun. Either ends only when all that came before it is applied here. */
  async refreshing<T>(call: Promise<T>): Promise<T> {
    const mark = this.#marks;
    const result = await call;
    this.#freshMark = Math.max(this.#freshMark, mark);
    return result;
  }

  /**
   * `propose` proposes the entry, and notes its outcome in the exclusion, if there is one. Rejects instead if another
   * replica has written during that exclusion.
   */
  async proposing<T>(
    entry: { readonly base: Position },
    propose: (exclusion: Exclusion | null) => Promise<T>,
  ): Promise<T> {
    if (this.#isBetweenRuns) throw new Overtaken();
    const exclusion = this.#exclusion;
    if (exclusion === null) return propose(null);
    if (entry.base !== exclusion.expected) throw new Overtaken();
    const outcome = propose(exclusion);
    exclusion.undecided.add(outcome);
    try {
      return await outcome;
    } finally {
      exclusion.undecided.delete(outcome);
    }
  }

  /** As `ReplicatedDatabase` says, for a call that is not nested. `turn` is that of `WriterQueue`. */
  exclusively<T>(work: () => T | PromiseLike<T>, turn: () => Promise<() => void>): Promise<T> {
    const run = async (): Promise<T> => {
      for (let runs = 1; ; runs += 1) {
        const done = this.lock.need();
        const exclusion: Exclusion = { expected: 0, mayHaveWritten: false, undecided: new Set() };
        try {
          await this.#begin(exclusion, turn);
          // Some migrators return their error.
          const result = await work();
          assert(this.#exclusion === exclusion, "an exclusion lasts until its work has ended");
          if (!(await this.#wasInVain(exclusion))) return result;
          if (runs === MOST_RUNS) throw new Overtaken();
          this.#isBetweenRuns = true;
        } catch (error) {
          if (runs === MOST_RUNS || !(await this.#wasInVain(exclusion))) throw error;
          this.#isBetweenRuns = true;
        } finally {
          this.#exclusion = null;
          done();
        }
      }
    };
    const result = this.#lastExclusive.then(run, run);
    this.#lastExclusive = result;
    return result;
  }

  async #begin(exclusion: Exclusion, turn: () => Promise<() => void>): Promise<void> {
    const endTurn = await turn().finally(() => {
      this.#isBetweenRuns = false;
    });
    try {
      await this.#access.chain?.confirm();
      assert(this.#exclusion === null, "an exclusion ends before the next one begins");
      exclusion.expected = this.#access.position;
      this.#exclusion = exclusion;
      this.#exclusiveSince = this.#access.replica.clock.now();
      await this.lock.reserve();
    } finally {
      endTurn();
    }
  }

  /** Whether another replica has written during the work, which has itself had no effect. */
  async #wasInVain(exclusion: Exclusion): Promise<boolean> {
    const access = this.#access;
    for (;;) {
      if (this.#exclusion !== exclusion || exclusion.mayHaveWritten || !access.replica.isReadable)
        return false;
      if (access.position === exclusion.expected) return false;
      if (exclusion.undecided.size === 0) return true;
      // It may be an entry in flight that has moved the position on.
      await Promise.allSettled(exclusion.undecided);
    }
  }
}

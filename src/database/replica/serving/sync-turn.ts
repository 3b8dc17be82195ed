// A writer's turn whose SQL runs in the program's thread.

import { assert } from "../../../base/assert.js";
import { shortLived } from "../../../base/short-lived.js";
import { every, repeat } from "../../../base/wait.js";
import type { KillOutcome } from "../../../library/for-products/admin.js";
import { isBusy } from "../../../library/for-products/errors.js";
import { CallSignal } from "../../../library/for-products/threads.js";
import { busy, clientHasGone, idleForTooLong } from "../../../sql/queries/sql-error.js";
import { Overtaken } from "../../../sql/writers/write-gate.js";
import type { Piece } from "../../blocks/changes/overlay.js";
import type { SharedState } from "../../border/shared-state.js";
import type { CommitStep, Sealed, TurnRequest } from "../../border/sync-calls.js";
import { Code, sqliteError } from "../../engine/codes.js";
import { killedByOperator } from "../../tasks/signals.js";
import { Attempt, Skipped } from "../sessions/attempt.js";
import type { Killable } from "../sessions/open-work.js";
import type { Sessions } from "../sessions/sessions.js";
import type { BoundedWaits } from "./bounded-waits.js";

/** While it waits, it looks at the holder of the turn this often. */
const HOLDER_CHECK_MS = 5;
/** A transaction is idle if it has run no SQL in so many checks, which together take `idleTransactionMs`. */
const IDLE_CHECKS = 5;
const OWN_THREAD =
  "database is locked by another transaction of this process, which cannot continue while a synchronous write waits for it: write within that transaction, or after it has ended";

export interface TurnParts {
  readonly sessions: Sessions;
  readonly shared: SharedState;
  readonly waits: BoundedWaits;
}

export class SyncTurn implements Killable {
  readonly #parts: TurnParts;
  readonly #request: TurnRequest;
  #endTurn: (() => void) | null = null;
  #attempt: Attempt | null = null;
  #stopIdleChecks = (): void => {};
  /** It is set from `commit` on, and has the outcome. */
  #committing: Promise<CommitStep> | null = null;
  #hasOutcome = false;
  /** This answers the program's call that waits. */
  #answer: (step: CommitStep) => void = () => {};
  #awaitedPiece: { resolve(piece: Piece): void; reject(error: Error): void } | null = null;
  #isKilled = false;
  readonly #askedAt: number;
  isGone = false;
  /** The program names its statement only once the turn has lasted a while. */
  sql = "";

  constructor(parts: TurnParts, request: TurnRequest) {
    this.#parts = parts;
    this.#request = request;
    this.#askedAt = parts.sessions.context.replica.clock.now();
  }

  /** As a `Client` of the writers. */
  get needsProgram(): boolean {
    return !this.#request.blocksProgram;
  }

  /** As a `TurnHolder`. */
  get waitsForProgram(): boolean {
    return this.#attempt !== null && this.#committing === null;
  }

  /** If this rejects, call `release`, which withdraws the request. */
  async begin(): Promise<Attempt> {
    const { sessions, waits } = this.#parts;
    sessions.context.openWork.add(this, this.#askedAt);
    try {
      await waits.within(this.#request.timeoutMs, () =>
        this.needsProgram ? this.#takeTurn() : this.#unlessOwnThreadHolds(this.#takeTurn()),
      );
      if (this.isGone) throw clientHasGone();
    } catch (error) {
      throw this.#isKilled ? killedByOperator() : error;
    }
    this.#attempt = new Attempt(sessions.context);
    this.#watchIdleness();
    return this.#attempt;
  }

  commit(sealed: Sealed): Promise<CommitStep> {
    if (this.#isKilled) throw killedByOperator();
    if (this.isGone) throw idleForTooLong(this.#parts.sessions.context.timeouts.idleTransactionMs);
    this.#stopIdleChecks();
    this.#committing = this.#finish(sealed);
    return this.#nextStep();
  }

  commitPiece(piece: Piece): Promise<CommitStep> {
    assert(this.#awaitedPiece !== null, "the program sends a piece only when it is asked for one");
    if (this.isGone) throw idleForTooLong(this.#parts.sessions.context.timeouts.idleTransactionMs);
    this.#stopIdleChecks();
    this.#awaitedPiece.resolve(piece);
    return this.#nextStep();
  }

  describeWork(): ReturnType<Killable["describeWork"]> {
    const state = this.#attempt === null ? "waiting" : "running";
    return {
      origin: "connectSync",
      state,
      isTransaction: true,
      hasLock: this.#endTurn !== null,
      sql: this.sql,
    };
  }

  /** The other writers go on at once, even if the program's thread hangs. */
  async kill(): Promise<KillOutcome> {
    if (this.#committing !== null) return "finished";
    this.#isKilled = true;
    if (this.#attempt !== null) this.#parts.shared.killTurn();
    this.release();
    return "killed";
  }

  /** A commit that has all its pieces goes on. */
  release(): void {
    this.isGone = true;
    this.#awaitedPiece?.reject(clientHasGone());
    const { context, writers } = this.#parts.sessions;
    // Rule 9: the program has not waited for the outcome.
    if (this.#committing !== null && !this.#hasOutcome) context.pages.unknownCommits.add(this.#committing);
    if (this.#committing !== null) return;
    writers.dropGone();
    this.#end();
  }

  async #takeTurn(): Promise<void> {
    const { context, writers } = this.#parts.sessions;
    const { clock } = context.replica;
    const { isConfirmed } = this.#request;
    const since = clock.now();
    if (this.isGone) throw clientHasGone();
    // Y3: the lock may outlast its leader, and the wait for another can be given up only before the commit.
    this.#endTurn = await writers.turnOfProgram(this, isConfirmed || context.replica.leader === 0);
    context.turnHolder = this;
    if (this.isGone) return this.#leave();
    context.observations.noteLockWait(clock.now() - since);
    // Y4. Links that get lost meanwhile are no longer a part of the base.
    if (isConfirmed) await context.chain.confirm();
  }

  /** Y2. Only this thread can tell, because the holder may get its turn after the program has gone to sleep. */
  #unlessOwnThreadHolds(turn: Promise<void>): Promise<void> {
    const { context } = this.#parts.sessions;
    return new Promise((resolve, reject) => {
      const stop = repeat(context.replica.clock, context.turnHolder === null ? HOLDER_CHECK_MS : 0, () => {
        if (context.turnHolder?.waitsForProgram) reject(busy(OWN_THREAD));
        return HOLDER_CHECK_MS;
      });
      turn.then(resolve, reject).finally(stop);
    });
  }

  #watchIdleness(): void {
    const { sessions, shared } = this.#parts;
    const { context } = sessions;
    let { turnActivity } = shared;
    this.#stopIdleChecks();
    let idleChecks = 0;
    const stopAlarm = context.exclusiveWork === null ? null : context.watchMigration();
    const stopChecks = every(context.replica.clock, context.timeouts.idleTransactionMs / IDLE_CHECKS, () => {
      idleChecks =
        turnActivity === shared.turnActivity && context.exclusiveWork === null ? idleChecks + 1 : 0;
      turnActivity = shared.turnActivity;
      if (idleChecks < IDLE_CHECKS) return;
      shared.revokeTurn();
      this.release();
    });
    this.#stopIdleChecks = shortLived(() => {
      stopChecks();
      stopAlarm?.();
    });
  }

  #nextStep(): Promise<CommitStep> {
    return new Promise((resolve, reject) => {
      this.#answer = resolve;
      this.#committing!.then(resolve, reject);
    });
  }

  #nextPiece(): Promise<Piece> {
    return new Promise((resolve, reject) => {
      if (this.isGone) throw clientHasGone();
      this.#awaitedPiece = { resolve, reject };
      // The pieces of `async` come from the event loop, which may hang (B4).
      this.#watchIdleness();
      this.#answer("needsPiece");
    });
  }

  async #finish(sealed: Sealed): Promise<CommitStep> {
    const { sessions, waits } = this.#parts;
    const { clock } = sessions.context.replica;
    const { timeoutMs } = this.#request;
    const attempt = this.#attempt!;
    const signal = new CallSignal();
    // A transaction in pieces takes as long as the disks do.
    const timer = sealed.changes?.first.isLast
      ? clock.at(clock.now() + timeoutMs, () =>
          signal.abort(busy(`the replica is overloaded, and nothing was written within ${timeoutMs} ms`)),
        )
      : undefined;
    try {
      waits.failWithoutMajority();
      if (sealed.changes === null) await waits.within(timeoutMs, () => attempt.confirmLatest());
      else
        await attempt.commit(
          sealed,
          { isFollowed: false, leave: () => this.#leave() },
          { signal, nextPiece: () => this.#nextPiece() },
        );
      if (sealed.changes !== null) sessions.context.writes.add(clock.now() - this.#askedAt);
      return "applied";
    } catch (error) {
      this.#end();
      if (isBusy(error) || (error instanceof Skipped && signal.aborted)) await waits.checkMajority();
      if (error instanceof Skipped) return "skipped";
      // A synchronous loop that retried would keep the exclusive work from ending.
      if (error instanceof Overtaken && !this.needsProgram) throw sqliteError(Code.ABORT, error.message);
      throw error;
    } finally {
      this.#hasOutcome = true;
      clock.cancel(timer);
      this.#end();
    }
  }

  #end(): void {
    this.#parts.sessions.context.openWork.delete(this);
    this.#stopIdleChecks();
    this.#attempt?.end();
    this.#leave();
  }

  #leave(): void {
    if (this.#endTurn === null) return;
    this.#parts.sessions.context.turnHolder = null;
    this.#endTurn();
    this.#endTurn = null;
  }
}

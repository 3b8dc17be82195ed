// What a synchronous connection is, apart from its API: it gets each statement a pin or a turn, and commits. Its
// transactions follow `transaction-state.ts`.
import { assert } from "../../../base/assert.js";
import { sqlErrorOf } from "../../../sql/queries/replica-errors.js";
import { afterPartOfScript, busy, lostCommit, SqlError } from "../../../sql/queries/sql-error.js";
import { Code, sqliteError } from "../../engine/codes.js";
import type { Connection, Execution } from "../../engine/connection.js";
import type { Prepared } from "../../engine/prepared.js";
import { statementsOf } from "../../engine/sql-text.js";
import {
  endsTransaction,
  foreignKeysSetBy,
  hasCommit,
  isControl,
  isDeferredBegin,
  type SqlText,
  sqlTextOf,
} from "../../engine/statement-kind.js";
import { NEW_CONNECTION, withForeignKeys } from "../../engine/stream-values.js";
import {
  AUTOCOMMIT,
  afterLoss,
  afterRunning,
  GIVEN_UP,
  isOpen,
  type RunOutcome,
  type TransactionState,
  withoutRunning,
} from "../../engine/transaction-state.js";
import type { UserFunction } from "../../engine/user-functions.js";
import type { View } from "../../engine/views.js";
import type { CallbackSession } from "./batch.js";
import type { CallbackQueue } from "./callback-queue.js";
import type { Cursor, CursorQuery } from "./cursor.js";
import { Cursors } from "./cursors.js";
import { type Checkpoint, LocalConnection } from "./local-connection.js";
import type { Pin } from "./read-pins.js";
import { StatementRunner, WITHOUT_ROWS } from "./statement-runner.js";
import type { SyncContext } from "./sync-context.js";
import type { BackgroundSteps, Steps } from "./waits.js";
import { MIN_TIMEOUT_MS, type WriteTurn } from "./write-turn.js";

const BEGIN: SqlText = { sql: "BEGIN", kind: "begin" };
const ROLLBACK: SqlText = { sql: "ROLLBACK", kind: "rollback" };
const QUERY: SqlText = { sql: "", kind: "read" };

export interface SessionOptions {
  readonly isReadOnly: boolean;
  readonly timeoutMs: number;
}

interface Writing {
  readonly kind: "writing";
  readonly view: View;
  readonly turn: WriteTurn;
  readonly before: Checkpoint;
}

/** What an open transaction runs on. In a `batch`, the turn is shared, and not this session's to end. */
type Held =
  | Writing
  | { readonly kind: "batch"; readonly view: View; readonly turn: WriteTurn }
  | { readonly kind: "readOnly"; readonly view: View; readonly pin: Pin };

/** It takes one call at a time. */
export class SyncSession implements CallbackSession {
  readonly #context: SyncContext;
  readonly #callbacks: CallbackQueue;
  readonly #local: LocalConnection;
  readonly #cursors: Cursors;
  #state = AUTOCOMMIT;
  /** It is null outside a transaction, in a lost one, and between a plain `BEGIN` and the first statement. */
  #held: Held | null = null;
  /** The open transaction is one of `transaction()`, and so may see commits in flight. */
  #isProvisional = false;
  /** It is set while a callback of `async` runs. */
  #inBatch: { readonly turn: WriteTurn; hasBegun: boolean } | null = null;
  /** This counts the turns that have written something. */
  #commits = 0;
  readonly isReadOnly: boolean;
  readonly runner: StatementRunner;
  unsettled: BackgroundSteps | null = null;

  constructor(context: SyncContext, callbacks: CallbackQueue, { isReadOnly, timeoutMs }: SessionOptions) {
    this.#context = context;
    this.#callbacks = callbacks;
    this.isReadOnly = isReadOnly;
    this.#local = new LocalConnection(context, {
      ...NEW_CONNECTION,
      pragmas: timeoutMs === 0 ? {} : { busy_timeout: timeoutMs },
    });
    this.runner = new StatementRunner(context, this.#local);
    this.#cursors = new Cursors(context, this.runner);
  }

  get isInTransaction(): boolean {
    return isOpen(this.#state);
  }

  /** As on a file, `PRAGMA busy_timeout` changes it. */
  get timeoutMs(): number {
    return Math.max(MIN_TIMEOUT_MS, this.#local.values.pragmas.busy_timeout ?? 0);
  }

  /**
   * A statement outside a transaction may run several times, so `execution` must start over at each `bind`.
   * `isOfWrapper` marks those with which `transaction()` begins and ends. Its transaction may see commits in flight,
   * and then fails at its end if they get lost.
   */
  *execute(statement: SqlText, execution: Execution, isOfWrapper = false): Steps<void> {
    const { runner } = this;
    try {
      runner.changes = 0;
      if (this.unsettled !== null) yield* this.unsettled.finish();
      this.#noticeLosses();
      if (this.#inBatch !== null && !isOfWrapper && endsTransaction(statement.kind))
        throw sqliteError(Code.ERROR, "a callback of async() cannot end its transaction: return, or throw");
      if (this.#cursors.areOnConnection && !this.#mayRunBesideCursors(statement)) this.#cursors.readAhead();
      if (!this.isInTransaction) {
        if (statement.kind === "read" || !isControl(statement.kind))
          return yield* this.#runAlone(statement, execution);
        this.#isProvisional = isOfWrapper;
      }
      yield* this.#step(statement, (view) => runner.run(view, statement, execution));
    } catch (error) {
      throw runner.causeOf(error);
    }
  }

  /** Stops at the first error. */
  *script(script: string, onStatement: (sql: string) => void): Steps<void> {
    const commits = this.#commits;
    const wasInTransaction = this.isInTransaction;
    let done = 0;
    try {
      for (const sql of statementsOf(script)) {
        onStatement(sql);
        yield* this.execute(sqlTextOf(sql), WITHOUT_ROWS);
        done += 1;
      }
    } catch (error) {
      if (!wasInTransaction && this.isInTransaction && hasCommit(script, done)) this.#enter(GIVEN_UP);
      throw error instanceof SqlError && this.#commits > commits ? afterPartOfScript(error) : error;
    }
  }

  /** Compiles the statement for `look`. With `mayBeCached`, an earlier compilation spares it the catch-up. */
  *inspect<T>(sql: string, look: (prepared: Prepared) => T, mayBeCached = false): Steps<T> {
    const cached = mayBeCached ? this.#local.connection?.cached(sql) : undefined;
    if (cached !== undefined) return look(cached);
    return yield* this.#withSchema((connection) => connection.inspect(sql, this.runner, look));
  }

  /** Only while no cursor is open. */
  *define(defined: UserFunction): Steps<void> {
    yield* this.#withSchema(() => this.#local.define(defined));
    this.#cursors.forgetSpare();
  }

  /** For a query that writes nothing. */
  *openCursor<Row>(query: CursorQuery<Row>): Steps<Cursor<Row>> {
    if (this.unsettled !== null) yield* this.unsettled.finish();
    this.#noticeLosses();
    if (!this.isInTransaction) return this.#cursors.openOnPin(yield* this.#pin(), query);
    yield* this.#step(QUERY, () => null);
    return this.#cursors.openInTransaction(this.#held!.view, query, () => this.#noticeLosses());
  }

  runInBatch<T>(turn: WriteTurn, work: () => T): T {
    assert(!this.isInTransaction && this.unsettled === null, "a callback waits for its connection");
    this.#inBatch = { turn, hasBegun: false };
    try {
      return work();
    } finally {
      this.#enter(AUTOCOMMIT);
      this.#inBatch = null;
    }
  }

  /** The connection's part of `async`. See `CallbackQueue.add`. */
  enqueue<T>(hasIterator: () => boolean, work: () => T): Promise<T> {
    return this.#callbacks.add(this, hasIterator, work);
  }

  /** Rolls back an open transaction. A callback of `async` that has not begun never does. */
  close(): void {
    this.#callbacks.rejectWaiting(
      new SqlError("CLOSED", "the connection was closed before the callback of async() ran: await it first"),
      this,
    );
    this.#local.close();
    this.#enter(AUTOCOMMIT);
    this.#cursors.forgetSpare();
  }

  /** A cursor must see no later write, and outside a transaction each statement has a view of its own. */
  #mayRunBesideCursors({ sql, kind }: SqlText): boolean {
    return this.#held !== null && kind === "read" && this.#local.connection?.cached(sql)?.isReadOnly === true;
  }

  *#withSchema<T>(work: (connection: Connection) => T): Steps<T> {
    let pin: Pin | undefined;
    try {
      if (this.unsettled !== null) yield* this.unsettled.finish();
      this.#noticeLosses();
      if (this.#state.loss !== null) yield* this.#step(QUERY, () => null);
      if (this.#held !== null) return this.runner.use(this.#held.view, work);
      this.#cursors.readAhead();
      pin = yield* this.#pin();
      return this.runner.use(pin.view, work);
    } catch (error) {
      throw this.runner.causeOf(error);
    } finally {
      if (pin !== undefined) this.#context.pins.release(pin);
    }
  }

  /** Fails the open transaction if it cannot go on. */
  #noticeLosses(): void {
    const held = this.#held;
    if (held === null) return;
    const { replica } = this.#context;
    let error = held.kind === "readOnly" ? null : held.turn.revocation;
    if (!replica.takesCalls) error = sqlErrorOf(replica.closedError());
    else if (!this.#local.isInTransaction)
      error ??= busy("SQLite failed, and the transaction was rolled back: run it again");
    // After a stack overflow, SQLite may be in a transaction of which the state knows nothing.
    if (error !== null || !this.isInTransaction)
      this.#enter(error ? afterLoss(this.#state, error) : AUTOCOMMIT);
  }

  /** The loss of temporary tables is reported once, and then the connection goes on without them. */
  #checkUsable(): void {
    const { replica } = this.#context;
    const local = this.#local;
    if (!replica.takesCalls) throw sqlErrorOf(replica.closedError());
    if (this.#inBatch?.hasBegun)
      throw sqliteError(
        Code.ABORT,
        "an earlier statement has rolled back this callback's transaction: let it throw",
      );
    if (!local.hasTemporaryObjects || local.connection !== null) return;
    local.hasTemporaryObjects = false;
    throw sqliteError(
      Code.ABORT,
      "this connection has lost its temporary tables because a transaction failed: create them again",
    );
  }

  /** `release` it. */
  *#pin(): Steps<Pin> {
    const { pins } = this.#context;
    this.#checkUsable();
    return pins.reuse() ?? (yield* pins.acquire(this.timeoutMs));
  }

  *#runAlone(statement: SqlText, execution: Execution): Steps<void> {
    const { runner } = this;
    // A migrator that has lost the majority must still be able to turn them on again.
    const hasForeignKeys = statement.kind === "pragma" ? foreignKeysSetBy(statement.sql) : null;
    if (hasForeignKeys !== null)
      return this.#local.setValues(withForeignKeys(this.#local.values, hasForeignKeys));
    if (statement.isCheck === true) this.#local.renew();
    // A write to a temporary table needs no lock.
    if (statement.kind !== "write" || this.#local.hasTemporaryObjects || this.isReadOnly) {
      const pin = yield* this.#pin();
      const error = runner.run(pin.view, statement, execution);
      this.#context.pins.release(pin);
      if (error === null) return;
      if (!runner.needsLock || this.isReadOnly) throw error;
    }
    yield* this.#writeAlone(statement, execution);
  }

  *#writeAlone(statement: SqlText, execution: Execution): Steps<void> {
    const { clock } = this.#context.replica;
    const deadline = clock.now() + this.timeoutMs;
    do {
      const writing = yield* this.#takeTurn(false, deadline - clock.now());
      const error = this.runner.run(writing.view, statement, execution);
      if (!(yield* this.#commit(writing, error))) continue;
      if (error !== null) throw error;
      return;
    } while (clock.now() < deadline && !this.#local.hasTemporaryObjects);
    throw lostCommit();
  }

  /** Runs a statement inside a transaction, or a control statement such as `BEGIN` or `COMMIT`. */
  *#step(statement: SqlText, run: (view: View) => SqlError | null): Steps<void> {
    const before = this.#state;
    const traits = { isSynchronous: true, isProvisional: this.#isProvisional };
    const { state, error } =
      withoutRunning(before, statement, traits) ??
      afterRunning(before, statement, yield* this.#runInTransaction(statement, run), traits);
    this.#enter(state);
    if (error !== null) throw error;
  }

  *#runInTransaction(statement: SqlText, run: (view: View) => SqlError | null): Steps<RunOutcome> {
    const { sql, kind } = statement;
    const begins = !this.isInTransaction;
    if (begins && this.#inBatch === null && isDeferredBegin(sql)) return { error: null, transaction: "open" };
    if (this.#held === null && endsTransaction(kind)) return { error: null, transaction: "none" };
    try {
      const held = this.#held ?? (yield* this.#begin(begins ? statement : BEGIN));
      const error = begins ? null : run(held.view);
      // Rule 8 holds for a deferred foreign key too, so this ends as a ROLLBACK does.
      if (kind === "commit" && this.#local.isInTransaction)
        this.runner.run(held.view, ROLLBACK, WITHOUT_ROWS);
      if (this.#local.isInTransaction) return { error, transaction: "open" };
      // A constraint ends a transaction only if the SQL has asked for that, as with OR ROLLBACK.
      if (error !== null && error.code !== "SQLITE_CONSTRAINT" && !endsTransaction(kind)) throw error;
      this.#held = null;
      // If the stack overflows from here on, a second COMMIT must not succeed.
      this.#state = GIVEN_UP;
      if (held.kind !== "writing") this.#giveBack(held);
      else if (!(yield* this.#commit(held, error))) throw lostCommit();
      return { error, transaction: "none" };
    } catch (thrown) {
      return { error: sqlErrorOf(thrown), transaction: "lost" };
    }
  }

  /** Even a read takes the turn: if that waited until the first write, what was read could be stale. */
  *#begin(statement: SqlText): Steps<Held> {
    const inBatch = this.#inBatch;
    if (inBatch !== null) {
      this.#checkUsable();
      inBatch.hasBegun = true;
      this.runner.turn = inBatch.turn;
      this.#held = { kind: "batch", view: inBatch.turn.draft, turn: inBatch.turn };
    } else if (statement.kind === "beginReadOnly" || this.isReadOnly) {
      const pin = yield* this.#pin();
      this.#held = { kind: "readOnly", view: pin.view, pin };
    } else this.#held = yield* this.#takeTurn(!this.#isProvisional, this.timeoutMs);
    const error = this.runner.run(
      this.#held.view,
      statement.kind === "savepoint" ? statement : BEGIN,
      WITHOUT_ROWS,
    );
    if (error !== null) throw error;
    return this.#held;
  }

  *#takeTurn(isConfirmed: boolean, timeoutMs: number): Steps<Writing> {
    this.#checkUsable();
    const turn = yield* this.#callbacks.overtake(timeoutMs, isConfirmed);
    this.runner.turn = turn;
    return { kind: "writing", view: turn.draft, turn, before: this.#local.lastCheckpoint };
  }

  /** Also after an `error`, because a statement may fail and still commit. Returns false if the commit got lost. */
  *#commit({ turn, before }: Writing, error: SqlError | null): Steps<boolean> {
    const local = this.#local;
    let isApplied = false;
    try {
      // A file or the engine has failed, which tells the program that nothing was written.
      if (error !== null && local.connection === null) throw error;
      isApplied = yield* turn.commit();
      if (isApplied && turn.draft.commits > 0) this.#commits += 1;
      return isApplied;
    } finally {
      local.settle(turn.draft, isApplied, before);
      if (!isApplied) this.runner.rowid = before.values.rowid;
      turn.end();
    }
  }

  /** Makes SQLite agree with the state: unless that has a transaction which can go on, this rolls back. */
  #enter(state: TransactionState): void {
    const held = this.#held;
    this.#state = state;
    if (held === null || (isOpen(state) && state.loss === null)) return;
    this.#cursors.breakOff(state.loss?.error ?? sqliteError(Code.ABORT, "the transaction has ended"));
    // Unlike closing the connection, this keeps the temporary tables.
    if (this.#local.isInTransaction && this.runner.run(held.view, ROLLBACK, WITHOUT_ROWS) !== null)
      this.#local.close();
    this.#giveBack(held);
    // Only now, so that the next call repeats this if the stack has overflowed in it.
    this.#held = null;
  }

  #giveBack(held: Held): void {
    if (held.kind === "writing") held.turn.end();
    if (held.kind === "readOnly") this.#context.pins.release(held.pin);
  }
}

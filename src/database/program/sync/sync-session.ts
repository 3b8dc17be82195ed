// What a synchronous connection is, apart from its API: it gets each statement a pin or a turn, and commits.
// Rule: once a transaction is lost behind the program's back, its statements fail until the program ends it too.
// As in `lasting-connection.ts`, every COMMIT ends the transaction, which has the cluster's write lock.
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
  kindOf,
  savepointIn,
} from "../../engine/statement-kind.js";
import { NEW_CONNECTION, withForeignKeys } from "../../engine/stream-values.js";
import type { UserFunction } from "../../engine/user-functions.js";
import type { View } from "../../engine/views.js";
import { Cursor } from "./cursor.js";
import { type Checkpoint, LocalConnection } from "./local-connection.js";
import type { Pin } from "./read-pins.js";
import { type SqlText, StatementRunner, WITHOUT_ROWS } from "./statement-runner.js";
import type { SyncContext } from "./sync-context.js";
import type { Steps } from "./waits.js";
import { WriteTurn } from "./write-turn.js";

/** Even a free lock takes a round trip, so a shorter timeout would fail calls that nothing is in the way of. */
const MIN_TIMEOUT_MS = 250;
const BEGIN: SqlText = { sql: "BEGIN", kind: "begin" };
const ROLLBACK: SqlText = { sql: "ROLLBACK", kind: "rollback" };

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

type Open = Writing | { readonly kind: "readOnly"; readonly view: View; readonly pin: Pin };

/** It is `deferred` between a plain `BEGIN` and the first statement. */
type Transaction =
  | Open
  | { readonly kind: "deferred"; readonly isConfirmed: boolean }
  | { readonly kind: "failed"; readonly error: SqlError };

/** It takes one call at a time. */
export class SyncSession {
  readonly #context: SyncContext;
  readonly #local: LocalConnection;
  readonly #isReadOnly: boolean;
  #transaction: Transaction | null = null;
  /** The open transaction's savepoints, outermost first, with null for its BEGIN. */
  #savepoints: (string | null)[] = [];
  /** A COMMIT has failed. ORMs then send ROLLBACK, whose error would hide that of the COMMIT. */
  #expectsRollback = false;
  /** The last cursor has left this connection for the next. */
  #spareForCursor: StatementRunner | null = null;
  /** This counts the turns that have written something. */
  #commits = 0;
  readonly runner: StatementRunner;

  constructor(context: SyncContext, { isReadOnly, timeoutMs }: SessionOptions) {
    this.#context = context;
    this.#isReadOnly = isReadOnly;
    this.#local = new LocalConnection(context, {
      ...NEW_CONNECTION,
      pragmas: timeoutMs === 0 ? {} : { busy_timeout: timeoutMs },
    });
    this.runner = new StatementRunner(context, this.#local);
  }

  get isInTransaction(): boolean {
    return this.#transaction !== null;
  }

  /** Otherwise a query needs this session's own SQLite connection, so all its rows are read at once. */
  get canOpenCursor(): boolean {
    return !this.#local.hasTemporaryObjects && this.#transaction === null;
  }

  /** As on a file, `PRAGMA busy_timeout` changes it. */
  get #timeoutMs(): number {
    return Math.max(MIN_TIMEOUT_MS, this.#local.values.pragmas.busy_timeout ?? 0);
  }

  /**
   * A statement outside a transaction may run several times, so `execution` must start over at each `bind`. Without
   * `isConfirmed`, a transaction that begins here may see commits in flight, and its end fails if they get lost.
   */
  *execute(statement: SqlText, execution: Execution, isConfirmed = true): Steps<void> {
    const { runner } = this;
    const { pins } = this.#context;
    try {
      runner.changes = 0;
      this.#noticeLosses();
      const transaction = this.#transaction;
      if (transaction !== null) return yield* this.#continue(transaction, statement, execution);
      if (statement.kind !== "read" && isControl(statement.kind))
        return yield* this.#controlOutside(statement, isConfirmed);
      // A migrator that has lost the majority must still be able to turn them on again.
      const hasForeignKeys = statement.kind === "pragma" ? foreignKeysSetBy(statement.sql) : null;
      if (hasForeignKeys !== null)
        return this.#local.setValues(withForeignKeys(this.#local.values, hasForeignKeys));
      this.#checkUsable();
      // A write to a temporary table needs no lock.
      if (statement.kind !== "write" || this.#local.hasTemporaryObjects || this.#isReadOnly) {
        const pin = pins.reuse() ?? (yield* pins.acquire(this.#timeoutMs));
        const error = runner.run(pin.view, statement, execution);
        pins.release(pin);
        if (error === null) return;
        if (!runner.needsLock || this.#isReadOnly) throw error;
      }
      yield* this.#writeAlone(statement, execution);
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
        yield* this.execute({ sql, kind: kindOf(sql) }, WITHOUT_ROWS);
        done += 1;
      }
    } catch (error) {
      if (!wasInTransaction && this.isInTransaction && hasCommit(script, done)) this.#giveUp();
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
    this.#keepForCursor(null);
  }

  /** For a query that writes nothing, if `canOpenCursor`. */
  *openCursor(sql: string, bind: Execution["bind"]): Steps<Cursor> {
    const context = this.#context;
    const { values, functions } = this.#local;
    const pin = context.pins.reuse() ?? (yield* context.pins.acquire(this.#timeoutMs));
    const runner =
      this.#spareForCursor ??
      new StatementRunner(context, new LocalConnection(context, values, functions.list));
    this.#spareForCursor = null;
    runner.local.setValues(values);
    const cursor = new Cursor(context, runner, pin, sql, () => this.#keepForCursor(runner));
    cursor.open(bind);
    return cursor;
  }

  /** Rolls back an open transaction. */
  close(): void {
    this.#local.close();
    this.#abort(null);
    this.#keepForCursor(null);
  }

  #keepForCursor(runner: StatementRunner | null): void {
    this.#spareForCursor?.local.close();
    this.#spareForCursor = runner;
  }

  *#withSchema<T>(work: (connection: Connection) => T): Steps<T> {
    const { pins } = this.#context;
    let pin: Pin | undefined;
    try {
      this.#noticeLosses();
      const transaction = this.#transaction;
      if (transaction?.kind === "failed") throw transaction.error;
      this.#checkUsable();
      if (transaction !== null && "view" in transaction) return this.runner.use(transaction.view, work);
      pin = pins.reuse() ?? (yield* pins.acquire(this.#timeoutMs));
      return this.runner.use(pin.view, work);
    } catch (error) {
      throw this.runner.causeOf(error);
    } finally {
      if (pin !== undefined) pins.release(pin);
    }
  }

  /** Fails the open transaction if it cannot go on. */
  #noticeLosses(): void {
    const transaction = this.#transaction;
    if (transaction === null || !("view" in transaction)) return;
    const { replica } = this.#context;
    if (!replica.takesCalls) this.#abort(sqlErrorOf(replica.closedError()));
    else if (transaction.kind === "writing" && transaction.turn.revocation !== null)
      this.#abort(transaction.turn.revocation);
    else if (!this.#local.isInTransaction)
      this.#abort(busy("SQLite failed, and the transaction was rolled back: run it again"));
  }

  /** The loss of temporary tables is reported once, and then the connection goes on without them. */
  #checkUsable(): void {
    const { replica } = this.#context;
    const local = this.#local;
    if (!replica.takesCalls) throw sqlErrorOf(replica.closedError());
    if (!local.hasTemporaryObjects || local.connection !== null) return;
    local.hasTemporaryObjects = false;
    throw sqliteError(
      Code.ABORT,
      "this connection has lost its temporary tables because a transaction failed: create them again",
    );
  }

  *#writeAlone(statement: SqlText, execution: Execution): Steps<void> {
    const { clock } = this.#context.replica;
    const deadline = clock.now() + this.#timeoutMs;
    do {
      const writing = yield* this.#takeTurn(
        false,
        Math.max(MIN_TIMEOUT_MS, Math.ceil(deadline - clock.now())),
      );
      const error = this.runner.run(writing.view, statement, execution);
      if (!(yield* this.#commit(writing, error))) continue;
      if (error !== null) throw error;
      return;
    } while (clock.now() < deadline && !this.#local.hasTemporaryObjects);
    throw lostCommit();
  }

  *#controlOutside(statement: SqlText, isConfirmed: boolean): Steps<void> {
    const { kind, sql } = statement;
    const isExpected = kind === "rollback" && this.#expectsRollback;
    this.#expectsRollback = false;
    if (isExpected) return;
    if (endsTransaction(kind)) throw sqliteError(Code.ERROR, `cannot ${kind} - no transaction is active`);
    if (kind === "release" || kind === "rollbackTo")
      throw sqliteError(Code.ERROR, `no such savepoint: ${savepointIn(sql)}`);
    this.#savepoints = [kind === "savepoint" ? savepointIn(sql).toLowerCase() : null];
    if (isDeferredBegin(sql)) this.#transaction = { kind: "deferred", isConfirmed };
    else yield* this.#begin(statement, isConfirmed);
  }

  /** Even a read takes the turn: if that waited until the first write, what was read could be stale. */
  *#begin(statement: SqlText, isConfirmed: boolean): Steps<Open> {
    const { pins } = this.#context;
    const asksToRead = statement.kind === "beginReadOnly";
    this.#checkUsable();
    const pin =
      asksToRead || this.#isReadOnly ? (pins.reuse() ?? (yield* pins.acquire(this.#timeoutMs))) : null;
    const open: Open =
      pin === null ? yield* this.#takeTurn(isConfirmed) : { kind: "readOnly", pin, view: pin.view };
    const error = this.runner.run(
      open.view,
      statement.kind === "savepoint" ? statement : BEGIN,
      WITHOUT_ROWS,
    );
    if (error !== null) {
      this.#giveBack(open);
      throw error;
    }
    this.#transaction = open;
    return open;
  }

  *#continue(transaction: Transaction, statement: SqlText, execution: Execution): Steps<void> {
    const { kind } = statement;
    if (transaction.kind === "failed") return this.#continueFailed(transaction.error, statement);
    if (kind === "begin" || kind === "beginReadOnly")
      throw sqliteError(Code.ERROR, "cannot start a transaction within a transaction");
    if (transaction.kind === "deferred" && endsTransaction(kind)) {
      this.#transaction = null;
      return;
    }
    const open =
      transaction.kind === "deferred" ? yield* this.#beginDeferred(transaction.isConfirmed) : transaction;
    const error = this.runner.run(open.view, statement, execution);
    if (!this.#local.isInTransaction) yield* this.#end(open, statement, error);
    else if (error !== null && this.#isCommit(statement)) this.#giveUp();
    else if (error === null) this.#followSavepoint(statement);
    if (error !== null) throw error;
  }

  *#beginDeferred(isConfirmed: boolean): Steps<Open> {
    try {
      return yield* this.#begin(BEGIN, isConfirmed);
    } catch (error) {
      // Otherwise a program that skips failing rows would commit the others.
      this.#abort(sqlErrorOf(error));
      throw error;
    }
  }

  /** ORMs count on savepoints and on ROLLBACK to succeed. */
  #continueFailed(error: SqlError, statement: SqlText): void {
    const { kind } = statement;
    const isCommit = this.#isCommit(statement);
    if (isCommit || kind === "rollback") this.#transaction = null;
    this.#expectsRollback = isCommit;
    if (isCommit || (kind !== "rollback" && !this.#followSavepoint(statement))) throw error;
  }

  #isCommit({ kind, sql }: SqlText): boolean {
    return (
      kind === "commit" ||
      (kind === "release" && this.#savepoints.lastIndexOf(savepointIn(sql).toLowerCase()) === 0)
    );
  }

  /** Returns whether the statement makes a savepoint, or names one that is open. */
  #followSavepoint({ kind, sql }: SqlText): boolean {
    const savepoints = this.#savepoints;
    if (kind !== "savepoint" && kind !== "release" && kind !== "rollbackTo") return false;
    const name = savepointIn(sql).toLowerCase();
    const level = savepoints.lastIndexOf(name);
    if (kind === "savepoint") savepoints.push(name);
    else if (level >= 0) savepoints.length = kind === "release" ? level : level + 1;
    return kind === "savepoint" || level >= 0;
  }

  /** SQLite has ended the transaction with this statement. */
  *#end(open: Open, { kind }: SqlText, error: SqlError | null): Steps<void> {
    // A constraint ends a transaction only if the SQL has asked for that, as with OR ROLLBACK.
    const isSurprise = error !== null && error.code !== "SQLITE_CONSTRAINT" && !endsTransaction(kind);
    if (isSurprise) return this.#abort(error);
    this.#transaction = null;
    this.#expectsRollback = error !== null && kind === "commit";
    try {
      if (open.kind === "readOnly") this.#giveBack(open);
      else if (!(yield* this.#commit(open, error))) throw lostCommit();
    } catch (failure) {
      if (isControl(kind)) this.#expectsRollback = true;
      else this.#abort(sqlErrorOf(failure));
      throw failure;
    }
  }

  *#takeTurn(isConfirmed: boolean, timeoutMs = this.#timeoutMs): Steps<Writing> {
    const turn = yield* WriteTurn.take(this.#context, timeoutMs, isConfirmed);
    this.runner.turn = turn;
    const { values, hasTemporaryObjects } = this.#local;
    return { kind: "writing", view: turn.draft, turn, before: { values, hasTemporaryObjects } };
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

  /** Ends the transaction without a commit. With an `error`, statements get that until the program ends it too. */
  #abort(error: SqlError | null): void {
    const transaction = this.#transaction;
    this.#transaction = error === null ? null : { kind: "failed", error };
    if (transaction === null || !("view" in transaction)) return;
    // Unlike closing the connection, this keeps the temporary tables.
    if (this.#local.isInTransaction && this.runner.run(transaction.view, ROLLBACK, WITHOUT_ROWS) !== null)
      this.#local.close();
    this.#giveBack(transaction);
  }

  #giveUp(): void {
    this.#abort(null);
    this.#expectsRollback = true;
  }

  #giveBack(open: Open): void {
    if (open.kind === "writing") open.turn.end();
    else this.#context.pins.release(open.pin);
  }
}

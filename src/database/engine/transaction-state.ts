// The rules of a transaction, for every kind of connection, as a pure state machine: a state, a statement and its
// outcome give the next state, and the error that the client gets. Each connection then makes what lies beneath it, be
// that SQLite or a replica, agree with the state.
//
// Without faults these are SQLite's rules, except for the first. The others are for ORMs, which count how deep their
// transactions are, and lose count if a statement fails that never does on a file.
// 1. After COMMIT or ROLLBACK, with whatever result, no transaction is open: it has the cluster's write lock.
// 2. After a failed COMMIT, one ROLLBACK succeeds. TypeORM sends one, and Knex does not.
// 3. A transaction that is lost behind its client's back stays open until the client ends it, and nothing runs in it.
// 4. A query or COMMIT reports that loss, never a savepoint or ROLLBACK. `ConnectionTraits` has the exceptions.
import { SqlError } from "../../sql/queries/sql-error.js";
import { Code, sqliteError } from "./codes.js";
import { endsTransaction, isControl, isDeferredBegin, type SqlText, savepointIn } from "./statement-kind.js";

/** The open savepoints in lower case, outermost first, with null for a BEGIN. It is empty outside a transaction. */
export type Levels = readonly (string | null)[];

export interface TransactionState {
  readonly levels: Levels;
  /** Why the open transaction is lost, and whether a statement has said so. */
  readonly loss: { readonly error: SqlError; readonly isReported: boolean } | null;
  /** Rule 2 applies to the next statement that controls a transaction. */
  readonly expectsRollback: boolean;
}

export interface ConnectionTraits {
  /**
   * Its program waits for each statement. So nothing is queued behind a statement that fails to begin a transaction,
   * but a loop that retries `SQLITE_BUSY` in a lost one would block the process for good.
   */
  readonly isSynchronous: boolean;
  /** It may have read a commit that gets lost, so its ROLLBACK must not hide a fault (the database's rule 8). */
  readonly isProvisional: boolean;
}

export const ASYNCHRONOUS: ConnectionTraits = { isSynchronous: false, isProvisional: false };

export interface RunOutcome {
  readonly error: SqlError | null;
  /** What lies beneath afterwards. It is `lost` if a fault has ended it, and not the SQL. */
  readonly transaction: "open" | "none" | "lost";
}

export interface Transition {
  readonly state: TransactionState;
  readonly error: SqlError | null;
}

export const AUTOCOMMIT: TransactionState = { levels: [], loss: null, expectsRollback: false };
/** After a transaction that the connection has ended in place of its client. */
export const GIVEN_UP: TransactionState = { ...AUTOCOMMIT, expectsRollback: true };

export function isOpen({ levels }: TransactionState): boolean {
  return levels.length > 0;
}

/** The levels after the statement has succeeded, or the error with which SQLite refuses it. */
export function levelsAfter(levels: Levels, { sql, kind }: SqlText): Levels | SqlError {
  if (!isControl(kind)) return levels;
  if (kind === "begin" || kind === "beginReadOnly")
    return levels.length === 0 ? [null] : refusal("cannot start a transaction within a transaction");
  if (endsTransaction(kind))
    return levels.length > 0 ? [] : refusal(`cannot ${kind} - no transaction is active`);
  const name = savepointIn(sql);
  // SQLite ignores the case of ASCII letters only.
  const key = name.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
  if (kind === "savepoint") return [...levels, key];
  const depth = levels.lastIndexOf(key);
  if (depth < 0) return refusal(`no such savepoint: ${name}`);
  return levels.slice(0, kind === "release" ? depth : depth + 1);
}

/** For a fault between two statements. */
export function afterLoss(state: TransactionState, error: SqlError): TransactionState {
  return isOpen(state) && state.loss === null ? { ...state, loss: { error, isReported: false } } : state;
}

/** Null if the statement has to run. Then call `afterRunning`. */
export function withoutRunning(
  state: TransactionState,
  statement: SqlText,
  traits: ConnectionTraits,
): Transition | null {
  if (state.loss !== null)
    return afterRunning(state, statement, { error: state.loss.error, transaction: "lost" }, traits);
  if (state.expectsRollback && statement.kind === "rollback") return { state: AUTOCOMMIT, error: null };
  const levels = levelsAfter(state.levels, statement);
  return levels instanceof SqlError ? { state: { ...state, expectsRollback: false }, error: levels } : null;
}

export function afterRunning(
  state: TransactionState,
  statement: SqlText,
  { error, transaction }: RunOutcome,
  traits: ConnectionTraits,
): Transition {
  const levels = levelsAfter(state.levels, statement);
  const movesLevels = isControl(statement.kind) && !(levels instanceof SqlError);
  if (!isOpen(state)) return movesLevels ? afterBegin(levels, statement, error, traits) : { state, error };
  if (movesLevels && levels.length === 0) return afterEnd(state, statement, error, traits);
  if (transaction === "none") return { state: AUTOCOMMIT, error };
  if (error === null) return { state: movesLevels ? { ...state, levels } : state, error };
  if (transaction === "open") return { state, error };
  const loss = state.loss ?? { error, isReported: false };
  if (movesLevels) return { state: { ...state, levels, loss }, error: null };
  return {
    state: { ...state, loss: { error: loss.error, isReported: true } },
    error: loss.isReported && traits.isSynchronous ? asLasting(error) : error,
  };
}

function afterBegin(
  levels: Levels,
  { sql, kind }: SqlText,
  error: SqlError | null,
  { isSynchronous }: ConnectionTraits,
): Transition {
  const begun = { ...AUTOCOMMIT, levels };
  if (error === null) return { state: begun, error };
  // These never fail on a file, and the statements that are queued behind them must not commit one by one.
  const isHidden = !isSynchronous && (kind === "savepoint" || isDeferredBegin(sql));
  return isHidden ? { state: afterLoss(begun, error), error: null } : { state: AUTOCOMMIT, error };
}

function afterEnd(
  { loss }: TransactionState,
  { kind }: SqlText,
  error: SqlError | null,
  { isProvisional }: ConnectionTraits,
): Transition {
  const isHidden = kind === "rollback" && (!isProvisional || loss?.isReported === true);
  return error === null || isHidden ? { state: AUTOCOMMIT, error: null } : { state: GIVEN_UP, error };
}

/** No retry of one statement can help, so the code must not invite that. */
function asLasting(error: SqlError): SqlError {
  if (error.code !== "SQLITE_BUSY") return error;
  return sqliteError(
    Code.ABORT,
    `an earlier error has ended this transaction, so roll it back and run all of it again: ${error.message}`,
  );
}

function refusal(message: string): SqlError {
  return sqliteError(Code.ERROR, message);
}

// Runs one statement of a synchronous connection on a view, within its time limit, and measures it.

import { sqlErrorOf } from "../../../sql/queries/replica-errors.js";
import { orError, SqlError } from "../../../sql/queries/sql-error.js";
import type { Conditions, Connection, Execution } from "../../engine/connection.js";
import type { SqlText } from "../../engine/statement-kind.js";
import { Draft, type View } from "../../engine/views.js";
import { timedOut } from "../../tasks/signals.js";
import type { LocalConnection } from "./local-connection.js";
import type { SyncContext } from "./sync-context.js";
import type { WriteTurn } from "./write-turn.js";

export const WITHOUT_ROWS: Execution = {
  bind() {},
  collect(prepared) {
    while (prepared.step());
  },
};

export class StatementRunner implements Conditions {
  readonly #context: SyncContext;
  #deadline = 0;
  #isInTurn = false;
  /** The running statement, if the loss of its turn ends it. A ROLLBACK has to run even then. */
  #sqlInTurn: string | null = null;
  readonly local: LocalConnection;
  readonly mode = "ordinary";
  readonly mostBytes = Number.POSITIVE_INFINITY;
  readonly barredFromSchema = { get: (name: string) => this.#refusalInSchema(name) };
  /** The latest one, which may be over. */
  turn: WriteTurn | undefined;
  /** How many rows the last statement has changed, and the last rowid of the connection after it. */
  changes = 0;
  rowid = 0n;

  constructor(context: SyncContext, local: LocalConnection) {
    this.#context = context;
    this.local = local;
  }

  /** The last statement has failed only because it writes, and has had no effect. */
  get needsLock(): boolean {
    return this.local.connection?.file.wasLockRefused === true;
  }

  interruption(): SqlError | null {
    const { host, program } = this.#context;
    this.showActivity();
    const now = host.now();
    const revocation = this.#followTurn(now);
    if (revocation !== null) return revocation;
    return now > this.#deadline && !program.exclusive.isRunning
      ? timedOut(host.options.statementTimeoutMs)
      : null;
  }

  run(view: View, { sql, kind }: SqlText, execution: Execution): SqlError | null {
    const { host, program } = this.#context;
    const { local } = this;
    const startedAt = this.startClock(view);
    if (this.#isInTurn && kind !== "rollback") this.#sqlInTurn = sql;
    const outcome = local.use(view, (connection) => {
      const { handle, values } = connection;
      const changesRows = orError(() => connection.perform(sql, this, execution));
      this.changes = changesRows === true ? handle.changes : 0;
      // A statement that fails may have changed the counters too.
      if ((changesRows !== false || kind !== "read") && !handle.isBroken && !this.needsLock) {
        this.rowid = values.counter("last_insert_rowid");
        if (handle.isAutocommit) local.checkpoint(connection);
      }
      return changesRows instanceof SqlError ? changesRows : null;
    });
    if (this.needsLock) return outcome;
    const now = host.now();
    program.quickReads.observations.noteStatement(sql, now - startedAt);
    const revocation = this.#followTurn(now);
    // The snapshot of a revoked turn is gone, which may be what the statement has failed on.
    return outcome && (revocation ?? outcome);
  }

  /** Names the running statement to its turn, and returns the error if that has been revoked. */
  #followTurn(now: number): SqlError | null {
    if (this.#sqlInTurn === null || this.turn === undefined) return null;
    this.turn.noteStatement(this.#sqlInTurn, now);
    return this.turn.revocation;
  }

  /** For work that is not a whole statement. */
  use<T>(view: View, work: (connection: Connection) => T): T {
    this.startClock(view);
    const outcome = this.local.use(view, work);
    if (outcome instanceof SqlError) throw outcome;
    return outcome;
  }

  /** Returns the time at which the work begins. */
  startClock(view: View): number {
    const { host } = this.#context;
    const now = host.now();
    this.local.functions.failure = null;
    this.#deadline = now + host.options.statementTimeoutMs;
    this.#isInTurn = view instanceof Draft;
    this.#sqlInTurn = null;
    this.showActivity();
    return now;
  }

  /** What the program gets for an error: if one of its functions has caused that, what this has thrown. */
  causeOf(error: unknown): unknown {
    const { functions } = this.local;
    const { failure } = functions;
    functions.failure = null;
    if (!(error instanceof SqlError)) return error;
    const { program, replica } = this.#context;
    // The engine reports a block that it could not get as `SQLITE_BUSY`, but no retry brings a dead thread back.
    const cause = error.code === "SQLITE_BUSY" && replica.hasDied ? sqlErrorOf(replica.closedError()) : error;
    program.quickReads.observations.noteError(cause.code);
    return failure !== null && cause.code === "SQLITE_ERROR" ? failure.thrown : cause;
  }

  /** Neither the program nor its transaction hangs while SQL runs (B4). */
  showActivity(): void {
    const { shared } = this.#context.replica;
    shared.giveSignOfLife();
    if (this.#isInTurn) shared.noteTurnActivity();
  }

  /** Y5. */
  #refusalInSchema(name: string): string | undefined {
    if (this.local.isBuiltIn(name)) return undefined;
    return `the schema can use only built-in functions, which all connections, replicas and backups have: correct the name ${name}(), or store your function's result in a column`;
  }
}

// What a connection is to SQLite: runs one client's statements, one after the other, in or outside a transaction.

import { type Arguments, valuesFor } from "../../../sql/queries/arguments.js";
import { sqlErrorOf } from "../../../sql/queries/replica-errors.js";
import {
  type Column,
  NO_RESULT,
  type Outcome,
  type Outcomes,
  type Result,
} from "../../../sql/queries/results.js";
import { clientHasGone, refused, SqlError } from "../../../sql/queries/sql-error.js";
import type { DatabaseState } from "../machine/database-state.js";
import { isRunnable, type Runnable, type Statement } from "../statements/statement.js";
import { readBatch } from "./batch.js";
import type { Call, Settings } from "./call.js";
import { OpenTransaction } from "./open-transaction.js";
import type { Sessions } from "./sessions.js";

export class Session {
  readonly #sessions: Sessions;
  /** They are replaced and never changed in place, so a transaction keeps the settings with which it began. */
  #settings: Settings;
  /** The client regards this transaction as open. One that has failed stays here until the client ends it. */
  #open: OpenTransaction | null = null;
  /** If `SAVEPOINT` began the open transaction, releasing that first savepoint commits it. */
  #beganWithSavepoint = false;
  /** It is set for good when the client stops waiting. No further statement is executed then. */
  isGone = false;

  constructor(sessions: Sessions, settings: Settings = { hasForeignKeys: true, rowid: 0n }) {
    this.#settings = settings;
    this.#sessions = sessions;
  }

  get settings(): Settings {
    return this.#settings;
  }

  get isAutocommit(): boolean {
    return this.#open === null;
  }

  /** `mostBytes` limits its rows. */
  async execute(statement: Statement, given: Arguments, mostBytes: number): Promise<Outcome> {
    if (this.isGone) return clientHasGone();
    try {
      if (isRunnable(statement))
        return await this.#run({ statement, values: valuesFor(statement, given) }, mostBytes);
      return (await this.#control(statement)) ?? NO_RESULT;
    } catch (error) {
      return sqlErrorOf(error);
    }
  }

  /** Outside a transaction: runs the calls as one. An error instead of outcomes is about all of them. */
  async executeAll(calls: readonly Call[], mostBytes: number): Promise<Outcomes | SqlError> {
    if (this.isGone) return clientHasGone();
    const { access, writers } = this.#sessions;
    const batch = { ...this.#settings, calls, mostBytes };
    try {
      if (calls.every(({ statement }) => statement.kind === "read")) {
        await access.catchUp();
        return await access.use(null, (state) => readBatch(access, state, batch));
      }
      const outcomes = await writers.write(batch, this);
      for (const outcome of outcomes) this.#noteRowid(outcome);
      return outcomes;
    } catch (error) {
      return sqlErrorOf(error);
    }
  }

  /** The columns that a statement would have. */
  async describe({ kind, sql }: Runnable): Promise<readonly Column[] | SqlError> {
    // SQLite changes a setting when it compiles the pragma.
    if (kind === "setting") return [];
    const { access } = this.#sessions;
    const describe = (state: DatabaseState) => state.describe(sql);
    try {
      if (this.#open !== null) return await this.#open.look(describe);
      await access.catchUp();
      return await access.use(null, (state) => {
        state.endTrial();
        return describe(state);
      });
    } catch (error) {
      return sqlErrorOf(error);
    }
  }

  /** It leaves the queue of writers, and begins no further statement. */
  abandon(): void {
    this.isGone = true;
    this.#sessions.writers.dropGone();
  }

  /** Rolls back an open transaction. */
  close(): void {
    const open = this.#open;
    this.#open = null;
    open?.end();
  }

  async #run(call: Call, mostBytes: number): Promise<Outcome> {
    if (this.#open !== null) return this.#noteRowid(await this.#open.execute(call, mostBytes));
    const { needsTransaction } = call.statement;
    if (needsTransaction !== null)
      return refused(`this statement works only in a transaction: ${needsTransaction}`);
    const outcomes = await this.executeAll([call], mostBytes);
    return outcomes instanceof SqlError ? outcomes : outcomes.at(-1)!;
  }

  #noteRowid(outcome: Outcome): Outcome {
    if (!(outcome instanceof SqlError) && outcome.rowid !== null)
      this.#settings = { ...this.#settings, rowid: outcome.rowid };
    return outcome;
  }

  async #control(statement: Exclude<Statement, Runnable>): Promise<Outcome | undefined> {
    switch (statement.kind) {
      case "nothing":
        return undefined;
      case "foreignKeys":
        return this.#foreignKeys(statement.isOn);
      case "begin":
        if (this.#open !== null) throw failed("cannot start a transaction within a transaction");
        return void (await this.#begin(statement.isReadOnly, false));
      case "commit":
        return this.#commit();
      case "rollback":
        if (this.#open === null) throw failed("cannot rollback - no transaction is active");
        return void this.close();
      case "savepoint":
        return void (await (this.#open ?? (await this.#begin(false, true))).savepoint(statement.name));
      default:
        return this.#leaveSavepoint(statement.kind, statement.name);
    }
  }

  async #begin(isReadOnly: boolean, withSavepoint: boolean): Promise<OpenTransaction> {
    this.#open = await OpenTransaction.begin(this.#sessions, this.#settings, isReadOnly, this);
    this.#beganWithSavepoint = withSavepoint;
    return this.#open;
  }

  async #commit(): Promise<SqlError | undefined> {
    if (this.#open === null) throw failed("cannot commit - no transaction is active");
    let error: SqlError | null = null;
    try {
      error = await this.#open.commit();
      return error ?? undefined;
    } finally {
      if (error === null) this.close();
    }
  }

  async #leaveSavepoint(kind: "release" | "rollbackTo", name: string): Promise<SqlError | undefined> {
    const open = this.#open;
    if (open === null) throw failed(`no such savepoint: ${name.toLowerCase()}`);
    const depth = open.depthOf(name);
    if (kind === "release" && depth === 0 && this.#beganWithSavepoint) return this.#commit();
    await open[kind](depth);
    return undefined;
  }

  /** As in SQLite, a change within a transaction has no effect. */
  #foreignKeys(isOn: boolean | null): Result | undefined {
    if (isOn === null) {
      const rows = [[BigInt(this.#settings.hasForeignKeys)]];
      return { ...NO_RESULT, columns: [{ name: "foreign_keys", type: null }], rows };
    }
    if (this.#open === null) this.#settings = { ...this.#settings, hasForeignKeys: isOn };
    return undefined;
  }
}

/** With SQLite's own words. */
function failed(message: string): SqlError {
  return new SqlError("SQLITE_ERROR", message);
}

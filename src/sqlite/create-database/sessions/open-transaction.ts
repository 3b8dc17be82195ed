// A session's transaction from `BEGIN` to its end: its turn among the writers, its savepoints, and its failure.
// Rule: once it has been rolled back behind the client's back, every statement fails until the client ends it.
// Otherwise the rest would be committed one by one.

import { sqlErrorOf } from "../../../sql/queries/replica-errors.js";
import type { Outcome } from "../../../sql/queries/results.js";
import { busy, idleForTooLong, SqlError } from "../../../sql/queries/sql-error.js";
import type { Client } from "../../../sql/writers/writer-queue.js";
import type { DatabaseState } from "../machine/database-state.js";
import type { Call, Settings } from "./call.js";
import type { Sessions } from "./sessions.js";
import { Transaction } from "./transaction.js";

export class OpenTransaction {
  readonly #sessions: Sessions;
  readonly #transaction: Transaction;
  /** This lets the next writer begin. It is null for a read-only transaction, which takes no turn. */
  readonly #endTurn: (() => void) | null;
  /** These names are in order, outermost first. The log has their positions instead, so none can clash with ours. */
  readonly #savepoints: string[] = [];
  /** It is set once, when the transaction ends for any reason. Every later step throws it. */
  #failure: SqlError | null = null;
  /** The timer runs only between steps, and ends the transaction if its client stays silent for too long. */
  #timer: unknown;

  private constructor(sessions: Sessions, settings: Settings, endTurn: (() => void) | null) {
    this.#sessions = sessions;
    this.#transaction = new Transaction(sessions.access, settings);
    this.#endTurn = endTurn;
    this.#watchIdleness();
  }

  /** Even a deferred transaction takes the lock now: if it waited until its first write, its reads could be stale. */
  static async begin(
    sessions: Sessions,
    settings: Settings,
    isReadOnly: boolean,
    client: Client,
  ): Promise<OpenTransaction> {
    if (!isReadOnly) return new OpenTransaction(sessions, settings, await sessions.writers.turn(client));
    await sessions.access.catchUp();
    return new OpenTransaction(sessions, { ...settings, hasForeignKeys: true }, null);
  }

  async execute(call: Call, mostBytes: number): Promise<Outcome> {
    if (this.#failure === null && this.#endTurn === null && call.statement.kind !== "read")
      return new SqlError("SQLITE_READONLY", "attempt to write in a read-only transaction");
    return this.#step(async () => {
      if (call.statement.kind === "schema") await this.#sessions.writers.reserveLock();
      return this.#transaction.execute(call, mostBytes);
    });
  }

  look<T>(look: (state: DatabaseState) => T): Promise<T> {
    return this.#step(() => this.#transaction.look(look));
  }

  /** The position of the innermost savepoint with this name. */
  depthOf(name: string): number {
    const depth = this.#savepoints.lastIndexOf(name);
    if (depth < 0)
      throw this.#failure ?? new SqlError("SQLITE_ERROR", `no such savepoint: ${name.toLowerCase()}`);
    return depth;
  }

  async savepoint(name: string): Promise<void> {
    await this.#step(() => this.#transaction.control("savepoint", `SAVEPOINT s${this.#savepoints.length}`));
    this.#savepoints.push(name);
  }

  async release(depth: number): Promise<void> {
    await this.#step(() => this.#transaction.control("savepoint", `RELEASE s${depth}`));
    this.#savepoints.length = depth;
  }

  async rollbackTo(depth: number): Promise<void> {
    await this.#step(() => this.#transaction.control("rollbackTo", `ROLLBACK TO s${depth}`));
    this.#savepoints.length = depth + 1;
  }

  /** It stays open if this resolves with an error, such as that of a deferred foreign key. Otherwise call `end`. */
  commit(): Promise<SqlError | null> {
    const transaction = this.#transaction;
    return this.#step(async () =>
      transaction.hasWritten ? this.#sessions.writers.commit(transaction) : null,
    );
  }

  /** Undoes whatever has not been committed. */
  end(reason = busy("the transaction has ended")): void {
    if (this.#failure !== null) return;
    this.#failure = reason;
    this.#sessions.access.replica.clock.cancel(this.#timer);
    this.#endTurn?.();
    this.#transaction.leave();
  }

  async #step<T>(run: () => Promise<T>): Promise<T> {
    const { access } = this.#sessions;
    access.replica.clock.cancel(this.#timer);
    await access.yieldIfDue();
    if (this.#failure !== null) throw this.#failure;
    try {
      const result = await run();
      this.#watchIdleness();
      return result;
    } catch (error) {
      this.end(error instanceof SqlError ? error : undefined);
      throw sqlErrorOf(error);
    }
  }

  #watchIdleness(): void {
    const { access, idleTransactionMs } = this.#sessions;
    const { clock } = access.replica;
    if (this.#failure !== null) return;
    this.#timer = clock.at(clock.now() + idleTransactionMs, () => {
      if (access.replica.isOpen) this.end(idleForTooLong(idleTransactionMs));
    });
  }
}

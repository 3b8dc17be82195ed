// A connection that a pool keeps for good. ORMs count how deep their transactions are, and lose count if a statement
// fails that never does on a file. Rule: a fault is reported by a query or by COMMIT, never by a deferred BEGIN, a
// savepoint or ROLLBACK; and after COMMIT or ROLLBACK, with whatever result, no transaction is open.

import { MOST_ANSWER_BYTES } from "../../../sql/api/listen-options.js";
import type { Query } from "../../../sql/hrana/backend.js";
import { NO_RESULT, type Outcome } from "../../../sql/queries/results.js";
import { busy, SqlError } from "../../../sql/queries/sql-error.js";
import { PATIENCE_MS } from "../../border/port-connection.js";
import { headOf } from "../../engine/sql-text.js";
import {
  hasCommit,
  isControl,
  isDeferredBegin,
  kindOf,
  type StatementKind,
  savepointIn,
} from "../../engine/statement-kind.js";
import { plainQuery } from "../../tasks/runner.js";
import type { Context } from "./context.js";
import { runScript } from "./script.js";
import { type Session, TemporaryObjectsLost } from "./session.js";

const LOOK_MS = 5;
/** Sequelize repeats a statement only after these very words. */
const LOCKED = "database is locked";

/** Where a call stands among those of its connection. */
export interface QueuedCall {
  readonly calledAt: number;
  isReadBehind(): boolean;
  /** A client of the port may have its silent transaction on another replica. */
  isSilentElsewhere?(): boolean;
}

/** It takes one call at a time. */
export class LastingConnection {
  readonly #context: Context;
  readonly session: Session;
  /**
   * These are the open transaction's savepoints, outermost first, with null for its BEGIN. Outside a transaction, the
   * list has no meaning.
   */
  levels: (string | null)[] = [];
  /**
   * The connection has given up a transaction, so the next control statement succeeds if it is a ROLLBACK. After a
   * failed COMMIT, TypeORM sends one, and Knex does not.
   */
  expectsRollback = false;
  /** It is true while a statement runs, unless that controls a transaction or a savepoint. */
  #isInterruptible = false;
  /** How long a transaction may be silent before a write gives way to a read. */
  #patienceMs: number;
  #isClientGone = false;
  maxAnswerBytes = MOST_ANSWER_BYTES;

  constructor(context: Context, session: Session) {
    this.#context = context;
    this.session = session;
    this.#patienceMs = Math.min(PATIENCE_MS, context.timeouts.idleTransactionMs / 2);
  }

  /** With none at all, a write would also give way while no transaction is silent. */
  setPatience(ms: number): void {
    this.#patienceMs = Math.max(LOOK_MS, Math.min(ms, this.#context.timeouts.busyTimeoutMs));
  }

  async execute(query: Query): Promise<Outcome> {
    return (await this.#runSome([query])).at(-1)!;
  }

  now(): number {
    return this.#context.replica.clock.now();
  }

  /**
   * A write may wait for a transaction of this process, whose code waits for a read that is queued behind that write.
   * If it looks like that, the write fails, as on a file. The read must not overtake it instead.
   */
  async executeQueued(query: Query, call: QueuedCall): Promise<Outcome> {
    const { session } = this;
    if (!session.isAutocommit || headOf(query.sql, 1) === "SELECT") return this.execute(query);
    const context = this.#context;
    const { clock } = context.replica;
    let hasGivenWay = false;
    let timer: unknown;
    const look = (): void => {
      const now = clock.now();
      const silentSince = call.isSilentElsewhere?.() ? call.calledAt : context.silentSince;
      const dueAt = Math.max(call.calledAt, Math.min(silentSince, now)) + this.#patienceMs;
      hasGivenWay = now >= dueAt && session.isAmongWriters && this.#isInterruptible && call.isReadBehind();
      if (hasGivenWay) session.abandon();
      else timer = clock.at(Math.max(dueAt, now + LOOK_MS), look);
    };
    const running = this.execute(query);
    look();
    const outcome = await running.finally(() => clock.cancel(timer));
    return hasGivenWay && outcome instanceof SqlError && outcome.code === "SQLITE_BUSY"
      ? busy(LOCKED)
      : outcome;
  }

  /** Stops at the first error. */
  async script(sql: string): Promise<Outcome> {
    const { session } = this;
    const wasAutocommit = session.isAutocommit;
    for (const part of runScript(sql, session, (queries) => this.#runSome(queries))) {
      const outcome = await part;
      if (!(outcome instanceof SqlError)) continue;
      // Nobody else would end the transaction, which has the cluster's write lock.
      if (wasAutocommit && !session.isAutocommit && hasCommit(sql)) await this.#giveUp();
      return outcome;
    }
    return NO_RESULT;
  }

  /** Unlike an interrupt, this also fails all later statements. */
  abandon(): void {
    this.#isClientGone = true;
    this.session.abandon();
  }

  interrupt(): void {
    if (this.#isInterruptible) this.session.abandon();
  }

  async #runSome(queries: readonly Query[]): Promise<Outcome[]> {
    const { session } = this;
    const kind = kindOf(queries[0]!.sql);
    this.#isInterruptible = !isControl(kind);
    const outcomes = isControl(kind)
      ? [await this.#control(queries[0]!, kind)]
      : await session.runSome(queries, this.maxAnswerBytes);
    this.#isInterruptible = false;
    session.isAbandoned = this.#isClientGone;
    // No pool would replace this connection, so it goes on once its client knows.
    if (outcomes.at(-1) instanceof TemporaryObjectsLost) session.forgetTemporaryObjects();
    return outcomes;
  }

  async #control(query: Query, kind: StatementKind): Promise<Outcome> {
    const { session } = this;
    const name = savepointIn(query.sql).toLowerCase();
    if (session.isAutocommit) return this.#controlOutside(query, kind, name);
    const level = this.levels.lastIndexOf(name);
    const outcome = await this.#run(query);
    if (kind === "commit" || kind === "rollback" || (kind === "release" && level === 0)) {
      if (outcome instanceof SqlError) await this.#giveUp();
      return kind === "rollback" ? NO_RESULT : outcome;
    }
    // A client whose token was removed still gets this answer.
    if (outcome instanceof SqlError && this.#isClientGone) session.endTransaction(outcome);
    if (outcome instanceof SqlError && !session.hasFailedTransaction) return outcome;
    if (kind === "savepoint") this.levels.push(name);
    else if (kind === "rollbackTo" && level >= 0) this.levels.length = level + 1;
    else if (kind === "release" && level >= 0) this.levels.length = level;
    else return outcome;
    return NO_RESULT;
  }

  async #controlOutside(query: Query, kind: StatementKind, name: string): Promise<Outcome> {
    const isExpected = kind === "rollback" && this.expectsRollback;
    this.expectsRollback = false;
    if (isExpected) return NO_RESULT;
    this.levels = [kind === "savepoint" ? name : null];
    const outcome = await this.#run(query);
    const isDeferred = kind === "savepoint" || isDeferredBegin(query.sql);
    if (!(outcome instanceof SqlError && isDeferred)) return outcome;
    // Statements that are queued behind it must not commit one by one.
    this.session.endTransaction(outcome);
    return NO_RESULT;
  }

  async #run(query: Query): Promise<Outcome> {
    return (await this.session.runSome([query], 0))[0]!;
  }

  async #giveUp(): Promise<void> {
    // Unlike closing its connection, this keeps the temporary tables.
    if (!this.session.isAutocommit) await this.#run(plainQuery("ROLLBACK"));
    this.session.endTransaction(null);
    this.expectsRollback = true;
  }
}

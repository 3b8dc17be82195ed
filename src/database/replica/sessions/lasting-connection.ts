// A connection that a pool keeps for good. It puts the rules of `transaction-state.ts`, on which ORMs count, on top of
// a session, which by itself has those of SQLite.

import { MOST_ANSWER_BYTES } from "../../../sql/api/listen-options.js";
import type { Query } from "../../../sql/hrana/backend.js";
import { NO_RESULT, type Outcome } from "../../../sql/queries/results.js";
import { busy, SqlError } from "../../../sql/queries/sql-error.js";
import { PATIENCE_MS } from "../../border/port-connection.js";
import { headOf } from "../../engine/sql-text.js";
import { hasCommit, isControl, sqlTextOf } from "../../engine/statement-kind.js";
import {
  ASYNCHRONOUS,
  AUTOCOMMIT,
  afterLoss,
  afterRunning,
  GIVEN_UP,
  isOpen,
  type RunOutcome,
  type TransactionState,
  withoutRunning,
} from "../../engine/transaction-state.js";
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
  state = AUTOCOMMIT;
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
      if (wasAutocommit && !session.isAutocommit && hasCommit(sql)) await this.#enter(GIVEN_UP);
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

  /** Only the first statement can control a transaction, and then no other runs with it. */
  async #runSome(queries: readonly Query[]): Promise<Outcome[]> {
    const { session } = this;
    const statement = sqlTextOf(queries[0]!.sql);
    const controls = isControl(statement.kind);
    let outcomes: Outcome[] = [NO_RESULT];
    let transition = withoutRunning(this.state, statement, ASYNCHRONOUS);
    if (transition === null) {
      this.#isInterruptible = !controls;
      outcomes = await session.runSome(controls ? [queries[0]!] : queries, this.maxAnswerBytes);
      this.#isInterruptible = false;
      // The statement may have had an error of its own just before a kill.
      const before = session.loss === null ? this.state : afterLoss(this.state, session.loss);
      transition = afterRunning(
        before,
        statement,
        this.#runOutcome(outcomes.at(-1)!, controls),
        ASYNCHRONOUS,
      );
    }
    const { state, error } = transition;
    if (state !== this.state) await this.#enter(state);
    session.isAbandoned = this.#isClientGone;
    // No pool would replace this connection, so it goes on once its client knows.
    if (error instanceof TemporaryObjectsLost) session.forgetTemporaryObjects();
    return error !== null || controls ? outcomes.with(-1, error ?? NO_RESULT) : outcomes;
  }

  #runOutcome(outcome: Outcome, controls: boolean): RunOutcome {
    const { isAutocommit, loss } = this.session;
    const error = outcome instanceof SqlError ? outcome : null;
    if (isAutocommit) return { error, transaction: "none" };
    // A client whose token was removed still gets this answer, in which no savepoint may fail.
    const isLost = loss !== null || (controls && this.#isClientGone);
    return { error, transaction: isLost ? "lost" : "open" };
  }

  /** Makes the session agree with the state. */
  async #enter(state: TransactionState): Promise<void> {
    const { session } = this;
    this.state = state;
    if (state.loss !== null && session.loss === null) session.endTransaction(state.loss.error);
    if (isOpen(state) || session.isAutocommit) return;
    // Unlike closing its connection, this keeps the temporary tables.
    await session.runSome([plainQuery("ROLLBACK")], 0);
    session.endTransaction(null);
  }
}

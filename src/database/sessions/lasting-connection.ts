// A connection that a pool keeps for good. ORMs count how deep their transactions are, and lose count if a statement
// fails that never does on a file. Rule: a fault is reported by a query or by COMMIT, never by a deferred BEGIN, a
// savepoint or ROLLBACK; and after COMMIT or ROLLBACK, with whatever result, no transaction is open.

import { MOST_ANSWER_BYTES } from "../../sqlite/shared/api/listen-options.js";
import type { Query } from "../../sqlite/shared/hrana/backend.js";
import { NO_RESULT, type Outcome } from "../../sqlite/shared/queries/results.js";
import { SqlError } from "../../sqlite/shared/queries/sql-error.js";
import { firstTokens, headOf, statementsOf, unquoted } from "../engine/sql-text.js";
import { plainQuery } from "../threads/runner.js";
import { runScript } from "./script.js";
import { type Session, TemporaryObjectsLost } from "./session.js";
import { CONTROL_TOKENS, isControl, kindOf, type StatementKind } from "./statement-kind.js";

const LOCKING_BEGIN = /^BEGIN (?:IMMEDIATE|EXCLUSIVE)$/;

/** It takes one call at a time. */
export class LastingConnection {
  readonly session: Session;
  /**
   * These are the open transaction's savepoints, outermost first, with null for its BEGIN. Outside a transaction, the
   * list has no meaning.
   */
  #levels: (string | null)[] = [];
  /**
   * The connection has given up a transaction, so the next control statement succeeds if it is a ROLLBACK. After a
   * failed COMMIT, TypeORM sends one, and Knex does not.
   */
  #expectsRollback = false;
  /** It is true while a statement runs, unless that controls a transaction or a savepoint. */
  #isInterruptible = false;

  constructor(session: Session) {
    this.session = session;
  }

  async execute(query: Query): Promise<Outcome> {
    return (await this.#runSome([query])).at(-1)!;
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

  interrupt(): void {
    if (this.#isInterruptible) this.session.abandon();
  }

  async #runSome(queries: readonly Query[]): Promise<Outcome[]> {
    const { session } = this;
    const kind = kindOf(queries[0]!.sql);
    this.#isInterruptible = !isControl(kind);
    const outcomes = isControl(kind)
      ? [await this.#control(queries[0]!, kind)]
      : await session.runSome(queries, MOST_ANSWER_BYTES);
    this.#isInterruptible = false;
    session.isGone = false;
    // No pool would replace this connection, so it goes on once its client knows.
    if (outcomes.at(-1) instanceof TemporaryObjectsLost) session.forgetTemporaryObjects();
    return outcomes;
  }

  async #control(query: Query, kind: StatementKind): Promise<Outcome> {
    const { session } = this;
    const name = unquoted(firstTokens(query.sql, CONTROL_TOKENS).at(-1)!).toLowerCase();
    if (session.isAutocommit) return this.#controlOutside(query, kind, name);
    const level = this.#levels.lastIndexOf(name);
    const outcome = await this.#run(query);
    if (kind === "commit" || kind === "rollback" || (kind === "release" && level === 0)) {
      if (outcome instanceof SqlError) await this.#giveUp();
      return kind === "rollback" ? NO_RESULT : outcome;
    }
    if (outcome instanceof SqlError && !session.hasFailedTransaction) return outcome;
    if (kind === "savepoint") this.#levels.push(name);
    else if (kind === "rollbackTo" && level >= 0) this.#levels.length = level + 1;
    else if (kind === "release" && level >= 0) this.#levels.length = level;
    else return outcome;
    return NO_RESULT;
  }

  async #controlOutside(query: Query, kind: StatementKind, name: string): Promise<Outcome> {
    const isExpected = kind === "rollback" && this.#expectsRollback;
    this.#expectsRollback = false;
    if (isExpected) return NO_RESULT;
    this.#levels = [kind === "savepoint" ? name : null];
    const outcome = await this.#run(query);
    const isDeferred =
      kind === "savepoint" || (kind === "begin" && !LOCKING_BEGIN.test(headOf(query.sql, 2)));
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
    this.#expectsRollback = true;
  }
}

function hasCommit(script: string): boolean {
  for (const sql of statementsOf(script)) if (kindOf(sql) === "commit") return true;
  return false;
}

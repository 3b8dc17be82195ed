// A stream of Hrana: a session, and the SQL texts that its client has stored.
import { NO_RESULT, type Outcome } from "../machine/results.js";
import type { Call } from "../sessions/call.js";
import type { Session } from "../sessions/session.js";
import { NO_ARGUMENTS, valuesFor } from "../statements/parameters.js";
import { SqlError, tooBig } from "../statements/sql-error.js";
import { isRunnable, type Statement, splitScript, statementOf } from "../statements/statement.js";
import type { IdleState } from "./baton.js";
import { NO_PAST, type Past, pastAfter, pragmaWouldEnd, transactionWouldEnd } from "./carry-over.js";
import type { BatchStep, Condition, SqlSource, Stmt, StreamRequest } from "./requests.js";
import { errorIn, type StreamResponse } from "./responses.js";

/** Of all stored texts. */
const MOST_STORED_BYTES = 32 << 20;
/** What a stored text takes besides. */
const ENTRY_BYTES = 1024;
const WITH_STATEMENTS = ["execute", "batch", "sequence"];

interface WholeTransaction {
  readonly calls: readonly Call[];
  /** Of the stream after them. */
  readonly past: Past;
}

export class Stream {
  readonly #session: Session;
  readonly #stored = new Map<number, string>();
  #storedBytes = 0;
  /** How many bytes of rows the answer to the current pipeline may still get. */
  #leftBytes = 0;
  #past: Past;
  /** Called before a statement that may open a transaction. */
  onBegin: () => void = () => {};
  isClosed = false;

  constructor(session: Session, hasInserted = false) {
    this.#session = session;
    this.#past = { ...NO_PAST, hasInserted };
  }

  /** Null in a transaction. */
  get idleState(): IdleState | null {
    const { isAutocommit, settings } = this.#session;
    return isAutocommit ? { settings, hasInserted: this.#past.hasInserted } : null;
  }

  get hasStoredSql(): boolean {
    return this.#stored.size > 0;
  }

  /** The rows of all results may have about `mostBytes`. */
  async answer(
    requests: readonly StreamRequest[],
    mostBytes: number,
  ): Promise<(StreamResponse | SqlError)[]> {
    this.#leftBytes = mostBytes;
    const results: (StreamResponse | SqlError)[] = [];
    const wasAutocommit = this.#session.isAutocommit;
    this.#past = { ...this.#past, awaitsWrite: false };
    for (const request of requests) {
      try {
        if (this.isClosed) throw new SqlError("STREAM_CLOSED", "the stream is closed");
        if (request.type === "close" && wasAutocommit) this.#refuseUnfinished(results);
        results.push(await this.#answer(request));
      } catch (error) {
        if (!(error instanceof SqlError)) throw error;
        results.push(error);
      }
    }
    return results;
  }

  close(): void {
    this.isClosed = true;
    this.#session.close();
  }

  /** Its client has gone during a request. Call `close` when that has ended. */
  abandon(): void {
    this.#session.abandon();
  }

  /** Fails a call that has begun something for the next one. Clients ignore the result of `close` itself. */
  #refuseUnfinished(results: (StreamResponse | SqlError)[]): void {
    const { isAutocommit } = this.#session;
    if ((isAutocommit && !this.#past.awaitsWrite) || results.some(errorIn)) return;
    const last = results.findLastIndex((result) => "type" in result && WITH_STATEMENTS.includes(result.type));
    results[last] = isAutocommit ? pragmaWouldEnd() : transactionWouldEnd();
  }

  async #answer(request: StreamRequest): Promise<StreamResponse> {
    const { type } = request;
    switch (type) {
      case "close":
        this.close();
        return { type };
      case "get_autocommit":
        return { type, isAutocommit: this.#session.isAutocommit };
      case "execute":
        return { type, result: orThrow(await this.#execute(request.stmt)) };
      case "batch":
        return { type, outcomes: await this.#batch(request.steps) };
      case "sequence":
        for (const sql of splitScript(this.#textOf(request.sql)))
          orThrow(await this.#execute({ ...NO_ARGUMENTS, sql, wantsRows: false }));
        return { type };
      case "describe":
        return this.#describe(this.#statementOf(request.sql));
      case "store_sql":
        this.#store(request.id, request.sql);
        return { type };
      case "close_sql":
        if (this.#stored.has(request.id)) this.#storedBytes -= ENTRY_BYTES + this.#textOf(request.id).length;
        this.#stored.delete(request.id);
        return { type };
    }
  }

  #store(id: number, sql: string): void {
    if (this.#stored.has(id))
      throw new SqlError("SQL_ID_IN_USE", `the stream has an SQL text with the id ${id} already`);
    const bytes = this.#storedBytes + ENTRY_BYTES + sql.length;
    if (bytes > MOST_STORED_BYTES)
      throw tooBig("the stream has stored too much SQL: close some of the texts");
    this.#storedBytes = bytes;
    this.#stored.set(id, sql);
  }

  #textOf(source: SqlSource): string {
    const text = typeof source === "string" ? source : this.#stored.get(source);
    if (text !== undefined) return text;
    throw new SqlError("SQL_NOT_FOUND", `the stream has no SQL text with the id ${source}`);
  }

  #statementOf(source: SqlSource): Statement {
    return statementOf(this.#textOf(source));
  }

  async #describe(statement: Statement): Promise<StreamResponse> {
    const runs = isRunnable(statement);
    const description = {
      parameters: runs ? statement.names : [],
      columns: runs ? orThrow(await this.#session.describe(statement)) : [],
      isExplain: runs && /^EXPLAIN\b/i.test(statement.sql),
      isReadOnly: !runs || statement.kind === "read",
    };
    return { type: "describe", description };
  }

  async #execute(stmt: Stmt): Promise<Outcome> {
    const statement = orError(() => this.#statementOf(stmt.sql));
    if (statement instanceof SqlError) return statement;
    const past = orError(() => pastAfter(this.#past, statement, this.#session.isAutocommit));
    if (past instanceof SqlError) return past;
    this.#past = past;
    if (statement.kind === "begin" || statement.kind === "savepoint") this.onBegin();
    return this.#counted(await this.#session.execute(statement, stmt, this.#leftBytes), stmt);
  }

  #counted(outcome: Outcome, { wantsRows }: Stmt): Outcome {
    if (outcome instanceof SqlError) return outcome;
    this.#leftBytes -= outcome.bytes;
    return wantsRows ? outcome : { ...outcome, rows: [] };
  }

  async #batch(steps: readonly BatchStep[]): Promise<(Outcome | null)[]> {
    const outcomes: (Outcome | null)[] = [];
    while (outcomes.length < steps.length) {
      const first = outcomes.length;
      const { condition, stmt } = steps[first]!;
      if (condition !== null && !this.#holds(condition, outcomes)) {
        outcomes.push(null);
        continue;
      }
      const whole = this.#session.isAutocommit ? orError(() => this.#wholeTransaction(steps, first)) : null;
      // A step that has an error by itself gets it when its turn comes.
      if (whole === null || whole instanceof SqlError) outcomes.push(await this.#execute(stmt));
      else
        for (const outcome of await this.#executeWhole(whole, steps.slice(first + 1))) outcomes.push(outcome);
    }
    return outcomes;
  }

  #holds(condition: Condition, outcomes: readonly (Outcome | null)[]): boolean {
    switch (condition.type) {
      case "ok":
        return (outcomes[condition.step] ?? null) !== null && !(outcomes[condition.step] instanceof SqlError);
      case "error":
        return outcomes[condition.step] instanceof SqlError;
      case "not":
        return !this.#holds(condition.condition, outcomes);
      case "and":
        return condition.conditions.every((each) => this.#holds(each, outcomes));
      case "or":
        return condition.conditions.some((each) => this.#holds(each, outcomes));
      case "is_autocommit":
        return this.#session.isAutocommit;
    }
  }

  /**
   * Clients write a transaction as `BEGIN`, its statements and `COMMIT`, each if the step before has succeeded, and
   * `ROLLBACK` if the commit has not. Returns those statements if such steps begin at `first`.
   */
  #wholeTransaction(steps: readonly BatchStep[], first: number): WholeTransaction | null {
    const begin = this.#statementOf(steps[first]!.stmt.sql);
    if (begin.kind !== "begin") return null;
    const calls: Call[] = [];
    let past = pastAfter(this.#past, begin, true);
    for (let at = first + 1; isAfterSuccessOf(steps[at]?.condition, at - 1); at += 1) {
      const { stmt } = steps[at]!;
      const statement = this.#statementOf(stmt.sql);
      if (statement.kind === "commit") {
        const last = steps[at + 1];
        const isOtherwise = last?.condition?.type === "not" && isAfterSuccessOf(last.condition.condition, at);
        return isOtherwise && this.#statementOf(last!.stmt.sql).kind === "rollback" ? { calls, past } : null;
      }
      if (!isRunnable(statement) || (begin.isReadOnly && statement.kind !== "read")) return null;
      past = pastAfter(past, statement, false);
      calls.push({ statement, values: valuesFor(statement, stmt) });
    }
    return null;
  }

  /** The outcomes of all its steps, from `BEGIN` to `ROLLBACK`. `steps` begin with those of the calls. */
  async #executeWhole(
    { calls, past }: WholeTransaction,
    steps: readonly BatchStep[],
  ): Promise<(Outcome | null)[]> {
    this.#past = past;
    const found = await this.#session.executeAll(calls, this.#leftBytes);
    const ran =
      found instanceof SqlError
        ? [found]
        : [NO_RESULT, ...found.map((one, i) => this.#counted(one, steps[i]!.stmt))];
    if (!(ran.at(-1) instanceof SqlError)) return [...ran, NO_RESULT, null];
    return [...ran, ...Array<null>(calls.length + 2 - ran.length).fill(null), NO_RESULT];
  }
}

function isAfterSuccessOf(condition: Condition | null | undefined, step: number): boolean {
  return condition?.type === "ok" && condition.step === step;
}

function orThrow<T>(outcome: T | SqlError): T {
  if (outcome instanceof SqlError) throw outcome;
  return outcome;
}

function orError<T>(make: () => T): T | SqlError {
  try {
    return make();
  } catch (error) {
    if (error instanceof SqlError) return error;
    throw error;
  }
}

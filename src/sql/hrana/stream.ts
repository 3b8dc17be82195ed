// A stream of Hrana: a session, and the SQL texts that its client has stored.
import { NO_RESULT, type Outcome, type Result } from "../queries/results.js";
import { orError, orThrow, SqlError, tooBig } from "../queries/sql-error.js";
import type { Query, StreamSession, WholeTransaction } from "./backend.js";
import type { BatchStep, Condition, Pipeline, SqlSource, Stmt, StreamRequest } from "./requests.js";
import { errorIn, type PipelineResponse, type StreamResponse } from "./responses.js";

/** This limits the total size of the texts that one stream has stored. */
const MOST_STORED_BYTES = 32 << 20;
/** Each stored text counts as this much on top of its length. */
const ENTRY_BYTES = 1024;
const WITH_STATEMENTS = ["execute", "batch", "sequence"];

interface Whole {
  readonly queries: readonly Query[];
  readonly run: WholeTransaction;
}

export class Stream {
  readonly #session: StreamSession;
  /** The client has stored these SQL texts, under ids of its own choice. */
  readonly #stored = new Map<number, string>();
  /** This is the length of all stored texts, plus `ENTRY_BYTES` for each. It never exceeds `MOST_STORED_BYTES`. */
  #storedBytes = 0;
  /** The answer to the current pipeline has room for this many more bytes of rows. */
  #leftBytes = 0;
  /** If the current pipeline closes the stream, this is its last request with statements. */
  #lastRequest: StreamRequest | undefined;
  isClosed = false;
  /** Called as soon as a statement has a result, which then waits for the rest of its pipeline. */
  onResult: (result: Result) => void = () => {};

  /** With `storedSql`, it continues a stream that has stored these texts. */
  constructor(session: StreamSession, storedSql: Iterable<readonly [number, string]> = []) {
    this.#session = session;
    for (const [id, sql] of storedSql) this.#store(id, sql);
  }

  /** Called before a statement that may open a transaction. */
  set onBegin(listener: () => void) {
    this.#session.onBegin = listener;
  }

  /** Null if the stream cannot be made again from its baton. */
  get idleState(): string | null {
    return this.#session.idleState;
  }

  get isAutocommit(): boolean {
    return this.#session.isAutocommit;
  }

  get hasLock(): boolean {
    return this.#session.hasLock === true;
  }

  get extraSilenceMs(): number {
    return this.#session.extraSilenceMs ?? 0;
  }

  get storedSql(): ReadonlyMap<number, string> {
    return this.#stored;
  }

  get hasStoredSql(): boolean {
    return this.#stored.size > 0;
  }

  /** The rows of all results may have about `mostBytes`. */
  async answer(
    { requests, connection }: Pipeline,
    mostBytes: number,
  ): Promise<Pick<PipelineResponse, "results" | "connection">> {
    this.#leftBytes = mostBytes;
    const results: (StreamResponse | SqlError)[] = [];
    const wasAutocommit = this.#session.isAutocommit;
    const closes = requests.some(({ type }) => type === "close");
    this.#lastRequest = closes ? requests.findLast(({ type }) => WITH_STATEMENTS.includes(type)) : undefined;
    this.#session.beginPipeline(connection);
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
    return { results, connection: this.#session.endPipeline?.() };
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
    const refusal = this.#session.unfinished();
    if (refusal === null || results.some(errorIn)) return;
    const last = results.findLastIndex((result) => "type" in result && WITH_STATEMENTS.includes(result.type));
    results[last] = refusal;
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
        return { type, outcomes: await this.#batch(request.steps, request === this.#lastRequest) };
      case "sequence":
        for (const part of this.#session.script(this.#textOf(request.sql), this.#leftBytes))
          orThrow(await part);
        return { type };
      case "describe":
        return { type, description: await this.#session.describe(this.#textOf(request.sql)) };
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
      throw new SqlError("SQL_ID_IN_USE", `the stream already has an SQL text with the id ${id}`);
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

  #queryOf(stmt: Stmt): Query {
    return { takesPacked: true, ...stmt, sql: this.#textOf(stmt.sql) };
  }

  #kindOf({ stmt }: BatchStep): string {
    return this.#session.kindOf(this.#textOf(stmt.sql));
  }

  async #execute(stmt: Stmt): Promise<Outcome> {
    const running = orError(() => this.#session.execute(this.#queryOf(stmt), this.#leftBytes));
    return running instanceof SqlError ? running : this.#counted(await running, stmt);
  }

  #counted(outcome: Outcome, { wantsRows }: Stmt): Outcome {
    if (outcome instanceof SqlError) return outcome;
    this.#leftBytes -= outcome.bytes;
    this.onResult(outcome);
    return wantsRows ? outcome : { ...outcome, rows: [] };
  }

  async #batch(steps: readonly BatchStep[], closes: boolean): Promise<(Outcome | null)[]> {
    const outcomes: (Outcome | null)[] = [];
    while (outcomes.length < steps.length) {
      const first = outcomes.length;
      const { condition, stmt } = steps[first]!;
      if (condition !== null && !this.#holds(condition, outcomes)) {
        outcomes.push(null);
        continue;
      }
      const whole = this.#session.isAutocommit
        ? orError(() => this.#wholeTransaction(steps, first, closes))
        : null;
      // A step that has an error by itself gets it when its turn comes.
      if (whole === null || whole instanceof SqlError) outcomes.push(await this.#execute(stmt));
      else for (const outcome of await this.#executeWhole(whole)) outcomes.push(outcome);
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
  #wholeTransaction(steps: readonly BatchStep[], first: number, closes: boolean): Whole | null {
    if (this.#kindOf(steps[first]!) !== "begin") return null;
    const queries: Query[] = [];
    for (let at = first + 1; isAfterSuccessOf(steps[at]?.condition, at - 1); at += 1) {
      if (this.#kindOf(steps[at]!) === "commit") {
        const last = steps[at + 1];
        const isOtherwise = last?.condition?.type === "not" && isAfterSuccessOf(last.condition.condition, at);
        if (!isOtherwise || this.#kindOf(last!) !== "rollback") return null;
        // libSQL's `migrate()` ends with a pragma.
        const isLast =
          closes &&
          steps.length <= at + 3 &&
          steps.slice(at + 2).every((step) => this.#kindOf(step) === "pragma");
        const run = this.#session.whole(this.#textOf(steps[first]!.stmt.sql), queries, isLast);
        return run === null ? null : { queries, run };
      }
      queries.push(this.#queryOf(steps[at]!.stmt));
    }
    return null;
  }

  /** The outcomes of all its steps, from `BEGIN` to `ROLLBACK`. */
  async #executeWhole({ queries, run }: Whole): Promise<(Outcome | null)[]> {
    const found = await run(this.#leftBytes);
    const ran =
      found instanceof SqlError
        ? [found]
        : [
            NO_RESULT,
            ...found.map((one, i) => (one instanceof SqlError ? one : this.#counted(one, queries[i]!))),
          ];
    if (!(ran.at(-1) instanceof SqlError)) return [...ran, NO_RESULT, null];
    return [...ran, ...Array<null>(queries.length + 2 - ran.length).fill(null), NO_RESULT];
  }
}

function isAfterSuccessOf(condition: Condition | null | undefined, step: number): boolean {
  return condition?.type === "ok" && condition.step === step;
}

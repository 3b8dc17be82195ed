// The shell's stream of Hrana, on the client of `connectDatabase`, which decides what may be sent again. If the stream
// is lost, the error says what has gone with it, and the next one has the same pragmas.
import type { Answer } from "../../../database/client/answers.js";
import { Endpoint } from "../../../database/client/endpoint.js";
import { Endpoints } from "../../../database/client/endpoints.js";
import { Router } from "../../../database/client/router.js";
import { kindOf } from "../../../database/engine/statement-kind.js";
import { randomHex } from "../../../library/node/random-hex.js";
import { batonOf, stateIn } from "../../../sql/hrana/baton.js";
import type { BatchStep, StreamRequest } from "../../../sql/hrana/requests.js";
import { NO_ARGUMENTS } from "../../../sql/queries/arguments.js";
import { SqlError } from "../../../sql/queries/sql-error.js";
import { type Ran, type Rows, ranIn, ShellError } from "./answers.js";
import { clientTransport, EMPTY_PIPELINE, LOCAL, type Transport } from "./transport.js";

export interface Statement {
  readonly sql: string;
  /** Values for its parameters. Other types have exact literals. */
  readonly floats?: readonly number[];
  /** It changes only this connection, as a write to a temporary table does. */
  readonly isLocal?: boolean;
}

/** How often a connection that `needsPings` gets one. */
export const PING_MS = 10_000;
const FAILOVER_TIMEOUT_MS = 15_000;
const PATH = "/v3/pipeline";
const WRONG_TOKEN =
  "the token is wrong: check SYNOD_TOKEN or --token-file, and that the URL names the SQL port, not the admin port";

export class Connection {
  readonly #endpoints: Endpoints;
  readonly #router: Router;
  #baton: string | null = null;
  /** The pragmas and counters of the latest baton that had them. */
  #idleState: string | null = null;
  #hasTemporaryObjects = false;
  transaction: "readOnly" | "writing" | null = null;

  /** `transport` brings the token. `url` is where it leads. */
  constructor(transport: Transport, url = LOCAL) {
    const options = { urls: [url], failoverTimeoutMs: FAILOVER_TIMEOUT_MS, token: () => "" };
    this.#endpoints = new Endpoints(clientTransport(transport, url), options);
    this.#router = new Router(this.#endpoints);
  }

  /** Whether it has temporary objects, which a silent stream loses after half a minute. */
  get needsPings(): boolean {
    return this.#hasTemporaryObjects && this.transaction === null;
  }

  /** Throws a `ShellError` at once if the URL or the token is wrong, where a statement would wait for a replica. */
  async check(signal: AbortSignal): Promise<void> {
    const { options, transport } = this.#endpoints;
    const request = { path: PATH, token: "", body: EMPTY_PIPELINE };
    const outcome = await new Endpoint(options.urls[0]!, transport).post(request, signal);
    if ("error" in outcome) throw this.#errorOf(outcome.error, [], signal);
  }

  /** Throws a `ShellError`. */
  async rows(statement: Statement, signal: AbortSignal): Promise<Rows["rows"]> {
    const { results, error } = await this.run([statement], signal);
    if (error !== null) throw error;
    return results[0]!.rows;
  }

  /** Stops at the first error. A statement that begins or ends a transaction must come alone. */
  async run(statements: readonly Statement[], signal: AbortSignal): Promise<Ran> {
    if (signal.aborted) return { results: [], error: new ShellError("interrupted") };
    const answer = await this.#send(statements, [], signal);
    return answer instanceof ShellError ? { results: [], error: answer } : ranIn(answer);
  }

  /** Compiles the statement without running it. Throws a `ShellError`. */
  async columnsOf(sql: string, signal: AbortSignal): Promise<readonly string[]> {
    const answer = await this.#send([], [{ type: "describe", sql }], signal);
    if (answer instanceof ShellError) throw answer;
    const { error, response } = answer.results.at(-1)!;
    if (error !== undefined) throw new ShellError(error.message, error.code);
    return response?.result?.cols?.map(({ name }) => name) ?? [];
  }

  /** Rolls back an open transaction, and drops temporary objects. It can be used again afterwards. */
  async close(): Promise<void> {
    // If this fails, the replica does the same once the stream has been silent for long enough.
    this.#router.closeStream(this.#baton);
    this.#baton = this.#newBaton();
    this.#hasTemporaryObjects = false;
    this.transaction = null;
    await this.#router.settle();
  }

  async #send(
    statements: readonly Statement[],
    last: readonly StreamRequest[],
    signal: AbortSignal,
  ): Promise<Answer | ShellError> {
    const baton = this.#baton;
    const steps = statements.map(
      ({ sql, floats = [] }, i): BatchStep => ({
        condition: i === 0 ? null : { type: "ok", step: i - 1 },
        stmt: { ...NO_ARGUMENTS, sql, positional: floats, wantsRows: true },
      }),
    );
    const batch = { steps: steps.map(stepJson) };
    const rest: StreamRequest[] = [{ type: "get_autocommit" }, ...last];
    const answer = await this.#router.send({
      path: PATH,
      body: JSON.stringify({ baton, requests: [{ type: "batch", batch }, ...rest] }),
      pipeline: { baton, requests: [{ type: "batch", steps }, ...rest] },
      gone: signal,
    });
    if (answer instanceof SqlError) return this.#giveUp(this.#errorOf(answer, statements, signal));
    this.#adopt(answer, statements[0]?.sql ?? "");
    return answer;
  }

  #newBaton(): string | null {
    return this.#idleState === null ? null : batonOf(randomHex(16), this.#idleState);
  }

  #adopt({ baton, results: [, autocommit] }: Answer, sql: string): void {
    const state = baton === null ? null : stateIn(baton);
    // A replica that is closing gives no baton.
    this.#baton = baton ?? this.#newBaton();
    this.#idleState = state ?? this.#idleState;
    if (autocommit?.response?.is_autocommit) {
      this.#hasTemporaryObjects = baton !== null && state === null;
      this.transaction = null;
    } else this.transaction ??= kindOf(sql) === "beginReadOnly" ? "readOnly" : "writing";
  }

  /** The error to show for a request that returned no results. */
  #errorOf({ code, message }: SqlError, statements: readonly Statement[], signal: AbortSignal): ShellError {
    if (code === "OUTCOME_UNKNOWN") {
      // The client cannot know that these change only the stream, which is gone.
      if (this.transaction === "readOnly" || statements.every(({ isLocal }) => isLocal))
        return new ShellError(signal.aborted ? "interrupted" : "no answer from the database");
      return new ShellError(
        signal.aborted
          ? "interrupted; it may have been committed, or may still be, so it is safe to repeat only with a unique key"
          : message,
        code,
      );
    }
    if (signal.aborted) return new ShellError("interrupted");
    if (code === "UNAUTHORIZED") return new ShellError(`${WRONG_TOKEN} (${message})`);
    // With a code, callers would ask the temporary tables for less at a time.
    return new ShellError(message, this.#hasTemporaryObjects ? undefined : code);
  }

  async #giveUp({ message, code }: ShellError): Promise<ShellError> {
    const parts = [message];
    if (this.transaction === "readOnly") parts.push("the read-only transaction has ended");
    if (this.#hasTemporaryObjects)
      parts.push("the temporary tables are gone, along with any pragmas set after they were created");
    await this.close();
    return new ShellError(parts.join("; "), code);
  }
}

function stepJson({ condition, stmt: { sql, positional } }: BatchStep): object {
  return { condition, stmt: { sql, args: positional.map((value) => ({ type: "float", value })) } };
}

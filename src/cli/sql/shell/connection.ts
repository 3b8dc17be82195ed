// The shell's stream of Hrana. Rule: a statement that may have run is never sent again. If the stream is lost, the
// error says what has gone with it, and the next one has the same pragmas.
import { messageOf } from "../../../base/thrown.js";
import { headOf } from "../../../database/engine/sql-text.js";
import { kindOf } from "../../../database/engine/statement-kind.js";
import { NotSent } from "../../../library/node/network/http-request.js";
import { randomHex } from "../../../library/node/random-hex.js";
import { batonOf, stateIn } from "../../../sql/hrana/baton.js";
import { type Answer, type Ran, type Rows, readAnswer, ShellError } from "./answers.js";
import type { Transport } from "./transport.js";

export interface Statement {
  readonly sql: string;
  /** Values for its parameters. Other types have exact literals. */
  readonly floats?: readonly number[];
  /** It changes only this connection, as a write to a temporary table does. */
  readonly isLocal?: boolean;
}

/** How often a connection that `needsPings` gets one. */
export const PING_MS = 10_000;
const CLOSE_MS = 2000;

export class Connection {
  readonly #transport: Transport;
  #baton: string | null = null;
  /** The pragmas and counters of the latest baton that had them. */
  #idleState: string | null = null;
  /** The replica that holds the stream, if it has named itself. */
  #baseUrl: string | null = null;
  #isBalanced = false;
  #hasTemporaryObjects = false;
  transaction: "readOnly" | "writing" | null = null;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Whether it has temporary objects, which a silent stream loses after half a minute. */
  get needsPings(): boolean {
    return this.#hasTemporaryObjects && this.transaction === null;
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
    const steps = statements.map(({ sql, floats = [] }, i) => ({
      condition: i === 0 ? null : { type: "ok", step: i - 1 },
      stmt: { sql, args: floats.map((value) => ({ type: "float", value })) },
    }));
    const answer = await this.#send(steps, [], signal).catch((error: unknown) =>
      this.#withoutAnswer(statements, error, signal),
    );
    if (answer instanceof ShellError) return { results: [], error: await this.#giveUp(answer) };
    this.#adopt(answer, statements[0]?.sql ?? "");
    return answer;
  }

  /** Compiles the statement without running it. Throws a `ShellError`. */
  async columnsOf(sql: string, signal: AbortSignal): Promise<readonly string[]> {
    const answer = await this.#send([], [{ type: "describe", sql }], signal).catch((error: unknown) =>
      this.#withoutAnswer([], error, signal),
    );
    if (answer instanceof ShellError) throw await this.#giveUp(answer);
    this.#adopt(answer, "");
    if (answer.described instanceof ShellError) throw answer.described;
    return answer.described ?? [];
  }

  /** Rolls back an open transaction, and drops temporary objects. It can be used again afterwards. */
  async close(): Promise<void> {
    // If this fails, the replica does the same once the stream has been silent for long enough.
    if (this.transaction !== null || this.#hasTemporaryObjects)
      await Promise.allSettled([this.#send([], [{ type: "close" }], AbortSignal.timeout(CLOSE_MS))]);
    this.#baton = this.#newBaton();
    this.#baseUrl = null;
    this.#hasTemporaryObjects = false;
    this.transaction = null;
  }

  /** The replica's own URL is used only when needed, because it is out of reach for a user with a tunnel. */
  async #send(
    steps: readonly object[],
    last: readonly object[],
    signal: AbortSignal,
  ): Promise<Answer | ShellError> {
    const requests = [{ type: "batch", batch: { steps } }, { type: "get_autocommit" }, ...last];
    const body = JSON.stringify({ baton: this.#baton, requests });
    const answer = readAnswer(await this.#transport(body, this.#isBalanced ? this.#baseUrl : null, signal));
    const isUnknownThere = answer instanceof ShellError && answer.code === "STREAM_EXPIRED";
    if (!isUnknownThere || this.#isBalanced || this.#baseUrl === null) return answer;
    const direct = readAnswer(await this.#transport(body, this.#baseUrl, signal));
    this.#isBalanced = true;
    return direct;
  }

  #newBaton(): string | null {
    return this.#idleState === null ? null : batonOf(randomHex(16), this.#idleState);
  }

  #adopt({ baton, baseUrl, isAutocommit }: Answer, sql: string): void {
    const state = baton === null ? null : stateIn(baton);
    // A replica that is closing gives no baton.
    this.#baton = baton ?? this.#newBaton();
    this.#baseUrl = baseUrl;
    this.#idleState = state ?? this.#idleState;
    if (isAutocommit) {
      this.#hasTemporaryObjects = baton !== null && state === null;
      this.transaction = null;
    } else this.transaction ??= kindOf(sql) === "beginReadOnly" ? "readOnly" : "writing";
  }

  #withoutAnswer(statements: readonly Statement[], error: unknown, signal: AbortSignal): ShellError {
    if (error instanceof NotSent) return new ShellError(signal.aborted ? "interrupted" : error.message);
    const text = signal.aborted ? "interrupted" : `no answer from the database (${messageOf(error)})`;
    if (!statements.some(({ sql, isLocal }) => !isLocal && this.#mayCommit(sql))) return new ShellError(text);
    return new ShellError(
      `${text}; it may have been committed, or may still be, so it is safe to repeat only with a unique key`,
      "OUTCOME_UNKNOWN",
    );
  }

  #mayCommit(sql: string): boolean {
    const kind = kindOf(sql);
    if (this.transaction !== null)
      return this.transaction === "writing" && (kind === "commit" || kind === "release");
    if (kind === "read")
      return headOf(sql, 1) === "WITH" && /\b(?:INSERT|UPDATE|DELETE|REPLACE)\b/i.test(sql);
    return kind === "write" || kind === "pragma";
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

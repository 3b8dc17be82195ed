// Runs statements and commands, and prints their results. Rule: nothing runs after an error, and no transaction that
// may write stays open. So the rest of a failed transaction can never run outside it.

import { inTime } from "../../../base/wait.js";
import { headOf } from "../../../database/engine/sql-text.js";
import { kindOf } from "../../../database/engine/statement-kind.js";
import { NodeClock } from "../../../library/node/node-clock.js";
import { counted } from "../../format/counted.js";
import { type Rows, ShellError } from "./answers.js";
import { type Connection, PING_MS } from "./connection.js";
import { type CommandHost, runDotCommand } from "./dot-commands.js";
import { asTable, type Format } from "./formats.js";
import { print, screenWidth } from "./output.js";
import { isQuery, queryPages } from "./query-pages.js";
import type { Item } from "./script.js";

/** Where the input is from. */
export type Source = "argument" | "script" | "prompt";

/** Writes of a transaction share a request, up to about so many characters. */
const BATCH_LENGTH = 1 << 18;
const ROLLBACK_MS = 5000;
const CHANGING_ROWS = ["INSERT", "REPLACE", "UPDATE", "DELETE", "WITH"];

export class Shell {
  readonly connection: Connection;
  readonly #source: Source;
  #format: Format;
  /** Whether a transaction that may write was open after the last statement that has succeeded. */
  #isWriting = false;
  hasQuit = false;

  constructor(connection: Connection, source: Source, format: Format) {
    this.connection = connection;
    this.#source = source;
    this.#format = format;
  }

  /** Throws a `ShellError`, whose message says what has become of the transaction. */
  async run(parts: AsyncIterable<Item[]> | Iterable<Item[]>, signal: AbortSignal): Promise<void> {
    try {
      for await (const items of parts) {
        for (let next = 0; next < items.length && !this.hasQuit;)
          next += await this.#runSome(items, next, signal);
        if (this.hasQuit) break;
      }
      if (this.#isWriting) throw new ShellError("COMMIT is missing");
    } catch (thrown) {
      const error =
        signal.aborted && !(thrown instanceof ShellError) ? new ShellError("interrupted") : thrown;
      if (!(error instanceof ShellError)) throw error;
      const isUndone = this.#isWriting && error.code !== "OUTCOME_UNKNOWN";
      if (this.#isWriting) await this.#rollBack();
      throw isUndone ? new ShellError(`${error.message}; the transaction is rolled back`) : error;
    }
  }

  /** Resolves with how many items it has run. */
  async #runSome(items: readonly Item[], from: number, signal: AbortSignal): Promise<number> {
    const first = items[from]!;
    const failed = (error: unknown): never => {
      throw error instanceof ShellError ? this.#located(error, first) : error;
    };
    if (first.kind === "command") {
      await runDotCommand(this.#hostFor(signal), first.text).catch(failed);
      return 1;
    }
    if (this.#format !== asTable && this.connection.transaction === null && isQuery(first.text)) {
      await this.#stream(first.text, signal).catch(failed);
      return 1;
    }
    const batch = this.#isWriting ? writesAt(items, from) : [first];
    const { results, error } = await this.connection.run(
      batch.map(({ text }) => ({ sql: text })),
      signal,
    );
    if (error === null) this.#isWriting = this.connection.transaction === "writing";
    for (const [i, result] of results.entries()) await this.#show(batch[i]!.text, result, signal);
    if (error?.code === "SQLITE_TOOBIG" && isQuery(first.text))
      error.message +=
        "; outside a transaction, the csv, json and insert formats can print any number of rows";
    if (error !== null) throw this.#located(error, batch[results.length]!);
    return batch.length;
  }

  async #stream(query: string, signal: AbortSignal): Promise<void> {
    const { connection } = this;
    const clock = new NodeClock();
    let count = 0;
    for await (const page of queryPages(connection, query, signal)) {
      const printed = print(this.#format(page, screenWidth()), signal);
      // A pager may take its time.
      while (connection.needsPings && (await inTime(clock, PING_MS, printed)) === null) {
        const { error } = await connection.run([], signal);
        if (error !== null) throw error;
      }
      await printed;
      count += page.rows.length;
    }
    if (this.#source === "prompt") console.error(`(${counted(count, "row")})`);
  }

  async #show(sql: string, result: Rows, signal: AbortSignal): Promise<void> {
    const hasRows = result.columns.length > 0;
    if (hasRows) await print(this.#format(result, screenWidth()), signal);
    if (this.#source !== "prompt") return;
    if (hasRows) console.error(`(${counted(result.rows.length, "row")})`);
    else if (CHANGING_ROWS.includes(headOf(sql, 1)))
      console.error(`(${counted(result.changes, "row")} changed)`);
    else if (kindOf(sql) === "commit") console.error("(committed)");
    else if (kindOf(sql) === "rollback") console.error("(rolled back)");
  }

  #located({ message, code }: ShellError, { line }: Item): ShellError {
    const place = this.#source === "script" ? `line ${line}: ` : "";
    return new ShellError(`${place}${code === undefined ? "" : `${code}: `}${message}`, code);
  }

  async #rollBack(): Promise<void> {
    const { connection } = this;
    this.#isWriting = false;
    if (connection.transaction === null) return;
    const { error } = await connection.run([{ sql: "ROLLBACK" }], AbortSignal.timeout(ROLLBACK_MS));
    if (error !== null) await connection.close();
  }

  #hostFor(signal: AbortSignal): CommandHost {
    const read: CommandHost["read"] = (sql, floats = []) => this.connection.rows({ sql, floats }, signal);
    return {
      read,
      print: (lines) => print(lines, signal),
      inSnapshot: async (work) => {
        if (this.connection.transaction !== null) return work();
        await read("BEGIN TRANSACTION READONLY");
        await work().finally(() => this.#rollBack());
      },
      connection: this.connection,
      signal,
      inTransaction: async (work) => {
        if (this.connection.transaction !== null) return work();
        await read("BEGIN");
        this.#isWriting = true;
        await work();
        await read("COMMIT");
        this.#isWriting = false;
      },
      setFormat: (format) => {
        this.#format = format;
      },
      quit: () => {
        this.hasQuit = true;
      },
    };
  }
}

/** The writes that begin at `from`, or else that statement alone. */
function writesAt(items: readonly Item[], from: number): Item[] {
  let end = from;
  for (let length = 0; end < items.length && kindOf(items[end]!.text) === "write"; end += 1) {
    length += items[end]!.text.length;
    if (length > BATCH_LENGTH) break;
  }
  return items.slice(from, Math.max(end, from + 1));
}

// A temporary table with the result of a query. It is on the replica's disk, takes no lock, and is not replicated.
import { randomHex } from "../../../library/node/random-hex.js";
import { type Rows, ShellError } from "./answers.js";
import type { Connection } from "./connection.js";
import type { Page } from "./formats.js";

const PAGE_ROWS = 2048;
const DROP_MS = 10_000;

export class Spool {
  readonly #connection: Connection;
  readonly #columns: readonly string[];
  readonly #table = `temp.synod_spool_${randomHex(4)}`;
  #isQueryOnly = false;
  /** What `last_insert_rowid()` gave before, and must give afterwards. Null until the table exists. */
  #rowid: bigint | null = null;
  #count = 0;

  constructor(connection: Connection, columns: readonly string[]) {
    this.#connection = connection;
    this.#columns = columns;
  }

  /** Call `drop` afterwards, even if this throws. */
  async fill(query: string, signal: AbortSignal): Promise<void> {
    this.#isQueryOnly = (await this.#run(["PRAGMA query_only"], signal)).rows[0]?.[0] === 1n;
    // Columns without a type keep every value as it is.
    const create = `CREATE TABLE ${this.#table} (${this.#columns.map((_, i) => `c${i}`)})`;
    const { rows } = await this.#run(
      ["PRAGMA query_only = OFF", create, "SELECT last_insert_rowid()"],
      signal,
    );
    this.#rowid = rows[0]![0] as bigint;
    this.#count = (await this.#run([`INSERT INTO ${this.#table} ${query}`], signal)).changes;
  }

  async *pages(signal: AbortSignal): AsyncIterable<Page> {
    let done = 0;
    for (let limit = PAGE_ROWS; ;) {
      try {
        const sql = `SELECT * FROM ${this.#table} WHERE rowid > ${done} ORDER BY rowid LIMIT ${limit}`;
        const { rows } = await this.#run([sql], signal);
        const hasMore = done + limit < this.#count;
        yield { columns: this.#columns, rows, hasEarlier: done > 0, hasMore };
        if (!hasMore) return;
        done += limit;
        limit = Math.min(PAGE_ROWS, Math.ceil(limit * 1.25));
      } catch (error) {
        // A smaller page also helps if other answers have the replica's memory.
        const isTooLarge =
          error instanceof ShellError && ["SQLITE_TOOBIG", "SQLITE_BUSY"].includes(error.code ?? "");
        if (!isTooLarge || limit === 1) throw error;
        limit = Math.ceil(limit / 8);
      }
    }
  }

  /** It works after Ctrl-C too. A lost stream has taken the table along. */
  async drop(): Promise<void> {
    const signal = AbortSignal.timeout(DROP_MS);
    try {
      if (this.#rowid !== null && this.#connection.needsPings)
        await this.#run(
          [`REPLACE INTO ${this.#table} (rowid) VALUES (${this.#rowid})`, `DROP TABLE ${this.#table}`],
          signal,
        );
    } finally {
      if (this.#isQueryOnly) await this.#run(["PRAGMA query_only = ON"], signal);
    }
  }

  /** Resolves with the last result. */
  async #run(statements: readonly string[], signal: AbortSignal): Promise<Rows> {
    const { results, error } = await this.#connection.run(
      statements.map((sql) => ({ sql, isLocal: true })),
      signal,
    );
    if (error !== null) throw error;
    return results.at(-1)!;
  }
}

// Native SQLite on a local file: what every client of the search must be unable to tell its database from.

import { plainDatabase } from "../../../src/sqlite/machines-for-tests.js";
import type { DriverConnection } from "../../../src/sqlite/shared/native/driver.js";
import { textOf } from "../../sqlite/steps.js";

/** The result of a script, or of anything else whose rows the client does not get. */
export const DONE = "done";

export function failed({ message }: Error): string {
  return `failed: ${message}`;
}

/** What counts of a statement's result, as text. */
export function resultOf(sql: string, rows: unknown, changes: number): string {
  return /^(?:INSERT|REPLACE|UPDATE|DELETE)\b/.test(sql)
    ? `${textOf(rows)}, ${changes} changed`
    : textOf(rows);
}

export class NativeConnection {
  readonly #db: DriverConnection;

  constructor(path: string) {
    this.#db = plainDatabase(path);
    this.#db.exec("PRAGMA synchronous = OFF; PRAGMA journal_mode = MEMORY; PRAGMA foreign_keys = ON");
  }

  rows(sql: string): unknown[][] {
    const statement = this.#db.prepare(sql);
    if (statement.reader === false) {
      statement.run();
      return [];
    }
    (statement.setReadBigInts ?? statement.safeIntegers)!.call(statement, true);
    (statement.setReturnArrays ?? statement.raw)!.call(statement, true);
    return statement.all() as unknown[][];
  }

  execute(sql: string): string {
    try {
      return resultOf(sql, this.rows(sql), Number(this.rows("SELECT changes()")[0]![0]));
    } catch (error) {
      return failed(error as Error);
    }
  }

  script(sql: string): string {
    try {
      this.#db.exec(sql);
      return DONE;
    } catch (error) {
      return failed(error as Error);
    }
  }

  /** The schema, and the rows of each of the user's tables. */
  dump(): Record<string, string> {
    const schema = textOf(
      this.rows("SELECT name, sql FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*' ORDER BY 1"),
    );
    const names = this.rows(
      "SELECT name FROM pragma_table_list WHERE type IN ('table', 'virtual') AND name NOT GLOB 'sqlite_*'",
    ).map(String);
    const rowsOf = (name: string): string => this.rows(`SELECT * FROM ${name}`).map(textOf).sort().join();
    return { schema, ...Object.fromEntries(names.map((name) => [name, rowsOf(name)])) };
  }

  close(): void {
    this.#db.close();
  }
}

// A connection to a database, which keeps the statements that it has prepared.
import type { DriverConnection, DriverStatement, SqliteDriver } from "./driver.js";
import { Recent } from "./recent.js";

/** What SQLite passes to a function. Integers are bigints. */
export type StoredValue = null | number | bigint | string | Uint8Array;

export class Connection {
  readonly #db: DriverConnection;
  readonly #statements = new Recent((sql) => this.#db.prepare(sql));
  readonly #withBigints = new Recent((sql) => {
    const statement = this.#db.prepare(sql);
    statement.setReadBigInts?.(true);
    statement.safeIntegers?.(true);
    return statement;
  });

  constructor(driver: SqliteDriver, path: string) {
    this.#db = new driver(path) as DriverConnection;
  }

  /** `bigints`: it reads integers as bigints. */
  statement(sql: string, bigints = false): DriverStatement {
    return (bigints ? this.#withBigints : this.#statements).get(sql);
  }

  /** Call this when the schema has changed. */
  forgetStatements(): void {
    this.#statements.clear();
    this.#withBigints.clear();
  }

  exec(sql: string): void {
    this.#db.exec(sql);
  }

  /** For a statement that is used once. */
  prepare(sql: string): DriverStatement {
    return this.#db.prepare(sql);
  }

  rows<Row>(sql: string, ...parameters: unknown[]): Row[] {
    return this.statement(sql).all(...parameters) as Row[];
  }

  /** Adds a function to SQL, or replaces one of SQLite's. Only `deterministic` ones may be used in an index. */
  define(name: string, deterministic: boolean, body: (...values: StoredValue[]) => unknown): void {
    // Each driver has its own name for the last option.
    const options = { deterministic, varargs: true, useBigIntArguments: true, safeIntegers: true };
    this.#db.function(name, options, body);
  }

  /** What is not committed is lost. */
  close(): void {
    this.#db.close();
  }
}

export function quoted(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}

// A connection to a database, which keeps the statements that it has prepared.

import { messageOf } from "../../../base/thrown.js";
import type { StoredValue } from "../../../sql/queries/stored-value.js";
import {
  type DriverConnection,
  type DriverStatement,
  type SqliteDriver,
  withRoundedRowids,
} from "./driver.js";
import { ENTRY_BYTES, Recent } from "./recent.js";

export const PAGE_BYTES = 4096;
const KEPT_LOG_BYTES = 32 << 20;

/** How a statement gives its rows. */
export interface RowForm {
  /** Integers are bigints, which those beyond 2^53 need. */
  readonly bigints?: boolean | undefined;
  /** A row is an array of values, so columns may have the same name. */
  readonly arrays?: boolean | undefined;
}

/** What every connection of a program needs. */
export interface Sqlite {
  readonly driver: SqliteDriver;
  readonly extensions: readonly string[];
  readonly functions: ReadonlyMap<string, (...values: StoredValue[]) => unknown>;
}

/** One for each form of rows. */
export class ByForm<Value> {
  readonly #all: readonly Recent<Value>[];

  constructor(make: (sql: string, form: RowForm) => Value, onForget: (value: Value) => void = () => {}) {
    this.#all = [0, 1, 2, 3].map(
      (i) => new Recent((sql) => make(sql, { bigints: i % 2 === 1, arrays: i >= 2 }), onForget),
    );
  }

  get(sql: string, form?: RowForm): Value {
    return this.#of(form).get(sql);
  }

  forget(sql: string, form?: RowForm): void {
    this.#of(form).forget(sql);
  }

  #of(form: RowForm | undefined): Recent<Value> {
    return this.#all[(form?.bigints === true ? 1 : 0) + (form?.arrays === true ? 2 : 0)]!;
  }

  clear(): void {
    for (const each of this.#all) each.clear();
  }
}

export class Connection {
  readonly #db: DriverConnection;
  readonly #statements = new ByForm(
    (sql, form) => this.#prepareIn(sql, form),
    (statement) => void this.#forgotten.push(statement),
  );
  /** The garbage collector does not see their memory, and so would be in no hurry to free it. */
  readonly #forgotten: DriverStatement[] = [];
  /** How many calls of `use` are running: a function that a statement calls may run another. */
  #uses = 0;
  readonly isBetterSqlite: boolean;
  #takesNumbersForNames: boolean | undefined;

  /** `extensions`: paths of libraries. */
  constructor(driver: SqliteDriver, path: string, extensions: readonly string[] = []) {
    this.#db = new driver(path, { allowExtension: extensions.length > 0 } as never) as DriverConnection;
    this.isBetterSqlite = this.#db.unsafeMode !== undefined;
    try {
      for (const extension of extensions) this.#db.loadExtension(extension);
    } catch (cause) {
      this.#db.close();
      throw new Error(`an extension cannot be loaded (${messageOf(cause)}): check the option extensions`, {
        cause,
      });
    }
  }

  /** A connection with the program's extensions and functions. */
  static of({ driver, extensions, functions }: Sqlite, path: string): Connection {
    const connection = new Connection(driver, path, extensions);
    try {
      for (const [name, body] of functions) connection.define(name, true, body);
    } catch (error) {
      connection.close();
      throw error;
    }
    return connection;
  }

  #prepareIn(sql: string, { bigints, arrays }: RowForm): DriverStatement {
    const statement = this.#db.prepare(sql);
    if (statement.reader === false) return statement;
    if (bigints === true) (statement.setReadBigInts ?? statement.safeIntegers)!.call(statement, true);
    if (arrays === true) (statement.setReturnArrays ?? statement.raw)!.call(statement, true);
    return bigints === true ? statement : withRoundedRowids(statement);
  }

  /** Sets up the database of a state machine. `mayShrink` lets a new one use `incremental_vacuum`. */
  configure(mustSync: boolean, cacheKib: number, mayShrink = false): void {
    // With NORMAL, a checkpoint syncs both files. Nobody else may open them, because a reader would hold it up.
    // Only commits write files: a statement needs no other folder, and never finds the disk full. Also, before 3.50.2
    // a rollback of spilled pages left frames without checksums in the write-ahead log.
    this.exec(`
      PRAGMA busy_timeout = 0; PRAGMA locking_mode = EXCLUSIVE; PRAGMA page_size = ${PAGE_BYTES};
      PRAGMA synchronous = ${mustSync ? "NORMAL" : "OFF"}; PRAGMA fullfsync = ON`);
    // In an existing file, the pragma would write, and so need space.
    if (mayShrink && this.rows<{ page_count: number }>("PRAGMA page_count")[0]?.page_count === 0)
      this.exec("PRAGMA auto_vacuum = INCREMENTAL");
    this.exec(`
      PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 0; PRAGMA journal_size_limit = ${KEPT_LOG_BYTES};
      PRAGMA cache_size = -${cacheKib}; PRAGMA cell_size_check = ON;
      PRAGMA temp_store = MEMORY; PRAGMA cache_spill = OFF`);
  }

  checkpoint(): void {
    const [{ busy, log, checkpointed }] = this.rows<Record<string, number>>(
      "PRAGMA main.wal_checkpoint(PASSIVE)",
    ) as [Record<string, number>];
    if (busy !== 0 || log !== checkpointed) throw new Error("a checkpoint was not complete");
  }

  /** The version of SQLite, and the driver. */
  get engine(): string {
    const [{ version }] = this.rows("SELECT sqlite_version() AS version") as [{ version: string }];
    return `SQLite ${version} (${this.isBetterSqlite ? "better-sqlite3" : "node:sqlite"})`;
  }

  /** Whether `?1` gets its value as a name does, as in better-sqlite3 and Node.js 22.16. */
  get takesNumbersForNames(): boolean {
    // In such a driver, the one value without a name goes to the second parameter.
    this.#takesNumbersForNames ??=
      (this.prepare("SELECT ?1 AS first, ?").get({ 1: "named" }, "other") as { first: string }).first ===
      "named";
    return this.#takesNumbersForNames;
  }

  /** Allows `writable_schema`, and triggers on the tables in which a virtual table stores its rows. */
  leaveDefensiveMode(): void {
    this.#db.unsafeMode?.(true);
    this.#db.enableDefensive?.(false);
  }

  statement(sql: string, form?: RowForm): DriverStatement {
    return this.#statements.get(sql, form);
  }

  /** For a statement of the program, which may be large, have large `parameters`, and never come again. */
  use<Result>(
    sql: string,
    form: RowForm | undefined,
    parameters: readonly unknown[],
    run: (statement: DriverStatement) => Result,
  ): Result {
    this.#uses += 1;
    try {
      return run(this.statement(sql, form));
    } finally {
      this.#uses -= 1;
      // `node:sqlite` keeps a copy of the values until the statement runs again.
      if (!this.isBetterSqlite && bytesIn(parameters) > ENTRY_BYTES) this.#statements.forget(sql, form);
      while (this.#uses === 0 && this.#forgotten.length > 0) this.#forgotten.pop()!.close?.();
    }
  }

  /** For a statement that must be compiled each time. */
  useOnce<Result>(sql: string, form: RowForm, run: (statement: DriverStatement) => Result): Result {
    const statement = this.#prepareIn(sql, form);
    try {
      return run(statement);
    } finally {
      statement.close?.();
    }
  }

  forgetStatement(sql: string, form: RowForm): void {
    this.#statements.forget(sql, form);
  }

  /** Call this when the schema has changed. */
  forgetStatements(): void {
    this.#statements.clear();
  }

  exec(sql: string): void {
    this.#db.exec(sql);
  }

  /** For a statement that is used once. */
  prepare(sql: string): DriverStatement {
    return this.#prepareIn(sql, {});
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

/** Of texts and blobs, also among named parameters. */
function bytesIn(values: readonly unknown[]): number {
  let bytes = 0;
  for (const value of values) {
    if (typeof value === "string") bytes += value.length;
    else if (ArrayBuffer.isView(value)) bytes += value.byteLength;
    else if (typeof value === "object" && value !== null) bytes += bytesIn(Object.values(value));
  }
  return bytes;
}

// The types of `connectSync`. They fit where a library expects those of better-sqlite3, and name nothing of Node.js.

/** Whatever a function of yours takes. SQL decides that, so the compiler cannot check it. */
type Unchecked = ReturnType<typeof JSON.parse>;
type AnyFunction = (...values: Unchecked[]) => unknown;
/** Not `Parameters`: the compiler matches this with its like in @types/better-sqlite3 only if both have one form. */
type ArgumentsOf<Work extends AnyFunction> = Work extends (...values: infer Values) => unknown
  ? Values
  : never;

/** The options of `connectSync`. */
export interface SyncOptions {
  /** Writes fail with `SQLITE_READONLY`, and transactions take no lock. Default: false. */
  readonly readonly?: boolean | undefined;
  /** Milliseconds to wait for the write lock or a leader before `SQLITE_BUSY`; at least 250 apply. Default: 5,000. */
  readonly timeout?: number | undefined;
  /** Gets each statement, with its values, before it runs. */
  readonly verbose?: ((sql: string) => void) | null | undefined;
  /** It has no effect, because the database always exists. */
  readonly fileMustExist?: boolean | undefined;
}

/** What a statement has done. */
export interface SyncRunResult {
  changes: number;
  lastInsertRowid: number | bigint;
}

/** A column of a result. All but its name are null for an expression. */
export interface SyncColumn {
  name: string;
  column: string | null;
  table: string | null;
  database: string | null;
  type: string | null;
}

/** A prepared statement. It takes values for `?` as arguments or in arrays, and named ones in one object. */
export interface SyncStatement<Values extends unknown[] = unknown[], Row = unknown> {
  readonly database: SyncDatabase;
  readonly source: string;
  /** Whether it returns rows. */
  readonly reader: boolean;
  readonly readonly: boolean;
  /** Whether an iterator of it is open. */
  readonly busy: boolean;
  run(...values: Values): SyncRunResult;
  get(...values: Values): Row | undefined;
  all(...values: Values): Row[];
  /** It reads one row at a time, and does not see later writes. */
  iterate(...values: Values): IterableIterator<Row>;
  /** A row is the value of its first column. */
  pluck(isOn?: boolean): this;
  /** A row has an object for each table, and `$` for expressions. */
  expand(isOn?: boolean): this;
  /** A row is an array. */
  raw(isOn?: boolean): this;
  /** Integers are bigints. */
  safeIntegers(isOn?: boolean): this;
  /** Sets the values for all later calls. */
  bind(...values: Values): this;
  columns(): SyncColumn[];
}

/** Runs its function in a transaction, or in a savepoint if one is open. */
export interface SyncTransaction<Work extends AnyFunction> {
  (...values: ArgumentsOf<Work>): ReturnType<Work>;
  default(...values: ArgumentsOf<Work>): ReturnType<Work>;
  deferred(...values: ArgumentsOf<Work>): ReturnType<Work>;
  immediate(...values: ArgumentsOf<Work>): ReturnType<Work>;
  exclusive(...values: ArgumentsOf<Work>): ReturnType<Work>;
  /**
   * Runs the function later, once, and resolves when its transaction is committed. The event loop goes on meanwhile,
   * and the calls that wait together share one commit. It rejects if a transaction is open.
   */
  async(...values: ArgumentsOf<Work>): Promise<ReturnType<Work>>;
}

/** The options of an SQL function of yours. */
export interface SyncFunctionOptions {
  /** It takes any number of arguments, and not only as many as it declares. */
  readonly varargs?: boolean | undefined;
  readonly deterministic?: boolean | undefined;
  readonly safeIntegers?: boolean | undefined;
  /** It has no effect, because no view or trigger can ever call a function of yours. */
  readonly directOnly?: boolean | undefined;
}

/** An aggregate of yours. If `step` or `inverse` returns nothing, the total stays the same object. */
export interface SyncAggregate<Total> extends SyncFunctionOptions {
  readonly start?: Total | (() => Total);
  step(total: Total, ...values: Unchecked[]): unknown;
  /** With this, it is a window function too. */
  readonly inverse?: ((total: Total, ...values: Unchecked[]) => unknown) | undefined;
  readonly result?: ((total: Total) => unknown) | undefined;
}

/** A synchronous connection, with the API of better-sqlite3. Its calls block the process while they wait. */
export interface SyncDatabase {
  readonly name: string;
  readonly open: boolean;
  readonly inTransaction: boolean;
  readonly readonly: boolean;
  readonly memory: boolean;
  prepare<Values extends unknown[] | NonNullable<unknown> = unknown[], Row = unknown>(
    sql: string,
  ): Values extends unknown[] ? SyncStatement<Values, Row> : SyncStatement<[Values], Row>;
  /** Runs a script. Outside a transaction, each statement commits by itself. */
  exec(sql: string): this;
  /** Returns the rows, or with `simple` the first value. */
  pragma(sql: string, options?: { readonly simple?: boolean | undefined }): unknown;
  /** `work` may see a commit that then gets lost. The call then throws `SQLITE_BUSY`, so act on rows only after it. */
  transaction<Work extends AnyFunction>(work: Work): SyncTransaction<Work>;
  /** Defines an SQL function for this connection. The schema cannot use it. */
  function(name: string, call: AnyFunction): this;
  function(name: string, options: SyncFunctionOptions, call: AnyFunction): this;
  aggregate<Total>(name: string, options: SyncAggregate<Total>): this;
  /** For the statements and functions that are made afterwards. */
  defaultSafeIntegers(isOn?: boolean): this;
  /** Allows writes while an iterator is open, which does not see them. */
  unsafeMode(isOn?: boolean): this;
  /** Rolls back an open transaction. The replica goes on. */
  close(): this;
  /** These four throw an error that names the way out. */
  loadExtension(path: string): never;
  table(name: string, definition: unknown): never;
  serialize(options?: unknown): never;
  backup(path: string, options?: unknown): never;
}

/** It inherits the static members of `Error`, which depend on the program's types. */
interface SqliteErrorClass extends Omit<ErrorConstructor, "prototype"> {
  new (message: string, code: string): Error & { code: string };
}

/** What the package better-sqlite3 exports. The option `fileName` says which file it may open. */
export interface BetterSqlite3Module {
  new (filename?: unknown, options?: SyncOptions): SyncDatabase;
  (filename?: unknown, options?: SyncOptions): SyncDatabase;
  readonly prototype: SyncDatabase;
  readonly SqliteError: SqliteErrorClass;
}

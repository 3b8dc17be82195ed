// The public types of `database.sqlite3`.

/** Its message begins with its code. */
export interface Sqlite3Error extends Error {
  /** The name of SQLite's primary result code, or `OUTCOME_UNKNOWN` or `CLOSED`. */
  readonly code: string;
  readonly errno: number;
}

/** What a call ends with. Without a callback, an error becomes the event `error`. */
export type Sqlite3Callback<Result = void> = (
  this: Sqlite3Statement,
  error: Sqlite3Error | null,
  result: Result,
) => void;

/** Values, an array of them, or an object with the parameters' names; and then the callback, if any. */
export interface Sqlite3Method<First extends unknown[], Result, Self> {
  (...call: [...First, callback?: Sqlite3Callback<Result>]): Self;
  (...call: [...First, values: unknown, callback?: Sqlite3Callback<Result>]): Self;
  (...call: [...First, ...rest: unknown[]]): Self;
}

/** The ways to run a statement. A connection takes the SQL as its first argument. */
export interface Sqlite3Queries<First extends unknown[]> {
  readonly run: Sqlite3Method<First, void, this>;
  readonly get: Sqlite3Method<First, Record<string, unknown> | undefined, this>;
  readonly all: Sqlite3Method<First, Record<string, unknown>[], this>;
  /** A second callback gets the number of rows. All rows are read before the first call. */
  readonly each: Sqlite3Method<First, Record<string, unknown>, this>;
  readonly map: Sqlite3Method<First, Record<string, unknown>, this>;
  on(event: "error" | "open" | "close", listener: (error: Sqlite3Error) => void): this;
}

/** A statement that can run several times. */
export interface Sqlite3Statement extends Sqlite3Queries<[]> {
  readonly sql: string;
  readonly lastID: number;
  readonly changes: number;
  readonly bind: Sqlite3Method<[], void, this>;
  reset(callback?: () => void): this;
  finalize(callback?: () => void): Sqlite3Database;
}

/** One connection. Its calls run one at a time, in their order. Foreign keys are off at first. */
export interface Sqlite3Database extends Sqlite3Queries<[sql: string]> {
  readonly open: boolean;
  /** The package lacks these two. They tell what the calls that have ended have left. */
  readonly inTransaction: boolean;
  readonly hasForeignKeys: boolean;
  readonly prepare: Sqlite3Method<[sql: string], void, Sqlite3Statement>;
  exec(script: string, callback?: (error: Sqlite3Error | null) => void): this;
  serialize(work?: () => void): this;
  parallelize(work?: () => void): this;
  wait(callback?: () => void): this;
  /** Takes only `busyTimeout`: how long a write with a read behind it waits for a silent transaction. */
  configure(option: string, value: number): this;
  interrupt(): this;
  close(callback?: (error: Sqlite3Error | null) => void): this;
}

/** A stand-in for the package `sqlite3`. The option `fileName` says which file it may open; `":memory:"` is refused. */
export interface Sqlite3Module {
  readonly Database: {
    new (filename: string, callback?: (error: Sqlite3Error | null) => void): Sqlite3Database;
    new (filename: string, mode?: number, callback?: (error: Sqlite3Error | null) => void): Sqlite3Database;
  };
  readonly OPEN_READONLY: number;
  readonly OPEN_READWRITE: number;
  readonly OPEN_CREATE: number;
  verbose(): Sqlite3Module;
}

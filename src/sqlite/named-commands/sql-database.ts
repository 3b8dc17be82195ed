// The database as commands and queries see it. It belongs to no connection, so a program may keep its statements.
import { describeKind, isPromise } from "../../library/for-products/machines.js";
import { ByForm, type RowForm } from "../shared/native/connection.js";
import { type Examined, examine } from "../shared/text/examine.js";

/** Booleans are stored as 1 and 0. */
export type SqlValue = null | number | bigint | boolean | string | Uint8Array;
/** A value for each `?`, the same as one array, or one object with a value for each `:name`. */
export type SqlParameters =
  readonly SqlValue[] | readonly [readonly SqlValue[]] | readonly [Readonly<Record<string, SqlValue>>];
export type SqlRow = Record<string, null | number | string | Uint8Array>;

export interface RunResult {
  /** How many rows the statement has inserted, updated or deleted. */
  readonly changes: number;
  /** Of the last row that this command has inserted, or 0. Beyond 2^53 it is a bigint, so that it is exact. */
  readonly lastInsertRowid: number;
}

export interface SqlStatement<Row = SqlRow> {
  run(...parameters: SqlParameters): RunResult;
  /** The first row. */
  get(...parameters: SqlParameters): Row | undefined;
  all(...parameters: SqlParameters): Row[];
}

export interface SqlDatabase {
  /**
   * One statement. Call this wherever you need it: statements are cached. With `bigints`, rows have integers as
   * bigints, which those beyond 2^53 need. With `arrays`, a row is an array, so columns may have the same name. With
   * `buffers`, bytes are a `Buffer` with every driver.
   */
  prepare<Row = SqlRow>(
    sql: string,
    options?: {
      readonly bigints?: boolean | undefined;
      readonly arrays?: boolean | undefined;
      readonly buffers?: boolean | undefined;
    },
  ): SqlStatement<Row>;
  /** Runs any number of statements without parameters. */
  exec(sql: string): void;
  /** Calls `run` at once, and returns its result. If it throws, so does this, and only its changes are undone. */
  transaction<Result>(run: () => Result): Result;
}

export type Method = "run" | "get" | "all" | "exec";

/** Whatever database is open now. */
export interface SqlRunner {
  /** False while the running command must do exactly what it does in Synod 0.4.0. */
  readonly hasSteadyRules: boolean;
  /** The last protocol version in force that has changed the results of commands. */
  readonly rules: number;
  execute(statement: Examined, method: Method, parameters: readonly unknown[], form?: RowForm): unknown;
  savepoint(run: () => unknown): unknown;
}

const runners = new WeakMap<SqlDatabase, () => SqlRunner>();

/** The protocol version whose rules `db` follows now. Adapters such as that for Drizzle must follow them too. */
export function rulesIn(db: SqlDatabase): number {
  return runners.get(db)!().rules;
}

export function sqlDatabase(current: () => SqlRunner): SqlDatabase {
  const statements = new ByForm((sql, form) => statementOf(examine(sql), form, current));
  const db: SqlDatabase = {
    prepare<Row>(sql: string, options?: RowForm & { readonly buffers?: boolean | undefined }) {
      const statement = statements.get(sql, options);
      return (options?.buffers === true ? withBuffers(statement, current) : statement) as SqlStatement<Row>;
    },
    exec: (sql) => void current().execute(examine(sql), "exec", []),
    transaction: <Result>(run: () => Result) =>
      current().savepoint(() => {
        const result = run();
        if (!isPromise(result)) return result;
        throw new TypeError("a transaction must be synchronous, like its command: remove async and await");
      }) as Result,
  };
  runners.set(db, current);
  return db;
}

function statementOf(statement: Examined, form: RowForm, current: () => SqlRunner): SqlStatement<object> {
  const { count } = statement;
  if (count !== 1) throw new Error(`prepare takes one statement, not ${count}: use exec for several`);
  // The rows of `node:sqlite` have no prototype, and so are not equal to a literal in a test.
  const plain = form.arrays === true ? (row: object) => row : (row: object) => ({ ...row });
  const execute = (method: Method, given: readonly unknown[], rowForm?: RowForm): unknown => {
    const runner = current();
    const parameters = runner.hasSteadyRules ? usedOf(given, statement) : given;
    return runner.execute(statement, method, parameters.map(parameterOf), rowForm);
  };
  return {
    run: (...parameters) => execute("run", parameters) as RunResult,
    get(...parameters) {
      const row = execute("get", parameters, form) as object | undefined;
      return row && plain(row);
    },
    all: (...parameters) => (execute("all", parameters, form) as object[]).map(plain),
  };
}

/** better-sqlite3 takes values in an array too, and ignores the properties that a statement does not name. */
function usedOf(given: readonly unknown[], { names, numbered }: Examined): readonly unknown[] {
  const [first] = given;
  if (given.length === 1 && Array.isArray(first)) return first;
  if (names.size === 0 || numbered !== null || !isObjectOfValues(first)) return given;
  return [Object.fromEntries(Object.entries(first).filter(([name]) => names.has(name))), ...given.slice(1)];
}

function withBuffers(statement: SqlStatement<object>, current: () => SqlRunner): SqlStatement<object> {
  const convert = (row: object): object => {
    if (!current().hasSteadyRules) return row;
    const values = row as Record<string, unknown>;
    for (const name in values) {
      const value = values[name];
      if (value instanceof Uint8Array)
        values[name] = Buffer.from(value.buffer, value.byteOffset, value.length);
    }
    return row;
  };
  return {
    run: statement.run,
    get(...parameters) {
      const row = statement.get(...parameters);
      return row && convert(row);
    },
    all: (...parameters) => statement.all(...parameters).map(convert),
  };
}

function isObjectOfValues(given: unknown): given is object {
  return typeof given === "object" && Object.prototype.toString.call(given) === "[object Object]";
}

function parameterOf(given: unknown, index: number): unknown {
  if (index > 0 || !isObjectOfValues(given)) return boundOf(given, "the parameter", index + 1);
  return Object.fromEntries(
    Object.entries(given).map(([name, value]) => [name, boundOf(value, "the parameter", name)]),
  );
}

/** Drivers and their versions differ in what they make of other values. */
export function boundOf(value: unknown, what: string, name: string | number): unknown {
  if (typeof value === "number" || typeof value === "string" || typeof value === "bigint") return value;
  if (typeof value === "boolean") return value ? 1n : 0n;
  if (value === null || ArrayBuffer.isView(value)) return value;
  const kind = value === undefined ? "undefined" : describeKind(value);
  throw new TypeError(
    `${what} ${name} is ${kind}, which SQLite cannot store: pass null, a number, a bigint, a boolean, a string or bytes`,
  );
}

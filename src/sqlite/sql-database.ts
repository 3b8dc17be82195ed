// The database as commands and queries see it. It belongs to no connection, so a program may keep its statements.
import { describeKind } from "../library/machine/plain.js";
import { Recent } from "./recent.js";
import { type Caller, examine } from "./sql-text.js";

/** Booleans are stored as 1 and 0. */
export type SqlValue = null | number | bigint | boolean | string | Uint8Array;
/** A value for each `?`, or one object with a value for each `:name`. */
export type SqlParameters = readonly SqlValue[] | readonly [Readonly<Record<string, SqlValue>>];
export type SqlRow = Record<string, null | number | string | Uint8Array>;

export interface RunResult {
  /** How many rows the statement has inserted, updated or deleted. */
  readonly changes: number;
  /** Of the last row that this command has inserted, or 0. */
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
   * bigints, which those beyond 2^53 need.
   */
  prepare<Row = SqlRow>(sql: string, options?: { readonly bigints?: boolean }): SqlStatement<Row>;
  /** Runs any number of statements without parameters. */
  exec(sql: string): void;
}

/** SQL that has been examined. */
export interface Examined {
  readonly sql: string;
  readonly caller: Caller;
  readonly bigints: boolean;
}

export type Execute = (
  statement: Examined,
  method: "run" | "get" | "all" | "exec",
  parameters: readonly unknown[],
) => unknown;

export function sqlDatabase(execute: Execute): SqlDatabase {
  const plain = new Recent((sql) => statementOf(sql, false, execute));
  const withBigints = new Recent((sql) => statementOf(sql, true, execute));
  return {
    prepare: <Row>(sql: string, options?: { readonly bigints?: boolean }) =>
      (options?.bigints === true ? withBigints : plain).get(sql) as SqlStatement<Row>,
    exec: (sql) => void execute({ sql, caller: examine(sql).caller, bigints: false }, "exec", []),
  };
}

/** Rows are copied because those of `node:sqlite` have no prototype, and so are not equal to a literal in a test. */
function statementOf(sql: string, bigints: boolean, execute: Execute): SqlStatement<object> {
  const { count, caller } = examine(sql);
  if (count !== 1) throw new Error(`prepare takes one statement, not ${count}: use exec for several`);
  const writing: Examined = { sql, caller, bigints: false };
  const reading: Examined = { sql, caller, bigints };
  return {
    run: (...parameters) => execute(writing, "run", parameters.map(parameterOf)) as RunResult,
    get(...parameters) {
      const row = execute(reading, "get", parameters.map(parameterOf)) as object | undefined;
      return row && { ...row };
    },
    all: (...parameters) =>
      (execute(reading, "all", parameters.map(parameterOf)) as object[]).map((row) => ({ ...row })),
  };
}

function parameterOf(given: unknown, index: number): unknown {
  const isNamed =
    index === 0 && typeof given === "object" && Object.prototype.toString.call(given) === "[object Object]";
  if (!isNamed) return boundOf(given, index + 1);
  return Object.fromEntries(Object.entries(given!).map(([name, value]) => [name, boundOf(value, name)]));
}

/** Drivers and their versions differ in what they make of other values. */
function boundOf(value: unknown, name: string | number): unknown {
  if (typeof value === "number" || typeof value === "string" || typeof value === "bigint") return value;
  if (typeof value === "boolean") return value ? 1n : 0n;
  if (value === null || ArrayBuffer.isView(value)) return value;
  const kind = value === undefined ? "undefined" : describeKind(value);
  throw new TypeError(
    `the parameter ${name} is ${kind}, which SQLite cannot store: pass null, a number, a bigint, a boolean, a string or bytes`,
  );
}

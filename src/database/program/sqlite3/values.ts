// Converts arguments, rows and errors as the package `sqlite3` does.
import { types } from "node:util";
import { type Arguments, NO_ARGUMENTS } from "../../../sql/queries/arguments.js";
import type { Result } from "../../../sql/queries/results.js";
import type { SqlError } from "../../../sql/queries/sql-error.js";
import type { StoredValue } from "../../../sql/queries/stored-value.js";
import type { Sqlite3Error } from "./api.js";

export type Row = Record<string, unknown>;

/** Null if there are none, which keeps those of the statement's last call. */
export function argumentsOf(given: readonly unknown[]): Arguments | null {
  const [first] = given;
  if (hasNames(first)) {
    const entries = Object.entries(first);
    const defined = entries.filter(([, value]) => value !== undefined);
    const named = new Map(defined.map(([name, value]) => [name, storedOf(value)]));
    return entries.length === 0 ? null : { positional: [], named };
  }
  const list: readonly unknown[] = Array.isArray(first) ? first : given;
  const count = list.findLastIndex((value) => value !== undefined) + 1;
  return list.length === 0
    ? null
    : { ...NO_ARGUMENTS, positional: Array.from(list.slice(0, count), storedOf) };
}

function hasNames(value: unknown): value is object {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return false;
  return !ArrayBuffer.isView(value) && !types.isDate(value) && !types.isRegExp(value);
}

function storedOf(value: unknown): StoredValue {
  if (value === null || value === undefined) return null;
  if (typeof value === "string") return value;
  if (typeof value === "boolean") return BigInt(value);
  if (typeof value === "number") return (value | 0) === value ? BigInt(value) : value;
  // The package would store NULL.
  if (typeof value === "bigint") {
    if (BigInt.asIntN(64, value) === value) return value;
    throw new RangeError("a bigint must fit into 64 bits: pass a larger one as a string");
  }
  // A copy, because the caller may reuse its buffer before the statement runs.
  if (ArrayBuffer.isView(value))
    return new Uint8Array(value.buffer, value.byteOffset, value.byteLength).slice();
  if (types.isDate(value)) return value.getTime();
  return types.isRegExp(value) ? String(value) : "[object Object]";
}

export function rowsOf({ columns, rows }: Result): Row[] {
  return rows.map((row) => Object.fromEntries(columns.map(({ name }, i) => [name, shownOf(row[i]!)])));
}

function shownOf(value: StoredValue): unknown {
  if (typeof value === "bigint") return Number(value);
  return ArrayBuffer.isView(value) ? Buffer.from(value.buffer, value.byteOffset, value.length) : value;
}

/** By the first column: the second, or the whole row if it has more. */
export function mapOf(rows: readonly Row[]): Row {
  return Object.fromEntries(
    rows.map((row) => {
      const values = Object.values(row);
      return [values[0], values.length > 2 ? row : values[1]];
    }),
  );
}

export function sqlite3ErrorOf({ code, rawCode, message }: SqlError): Sqlite3Error {
  return Object.assign(new Error(`${code}: ${message}`), { errno: rawCode % 256, code });
}

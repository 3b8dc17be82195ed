// Binds as SQLite's C API does: a parameter without an argument is NULL, and an argument without a parameter an error.

import type { Arguments, Parameters } from "../../sql/queries/arguments.js";
import type { StoredValue } from "../../sql/queries/stored-value.js";
import { Code, sqliteError } from "./codes.js";

/** A name is that of a parameter with its first character, or a position from 1. */
export function valuesOrNulls({ names }: Parameters, { positional, named }: Arguments): StoredValue[] {
  const values = names.map((): StoredValue => null);
  const set = (index: number, value: StoredValue): void => {
    if (!(index in values)) throw sqliteError(Code.RANGE, "column index out of range");
    values[index] = value;
  };
  for (const [index, value] of positional.entries()) set(index, value);
  const indexes = new Map(named.size === 0 ? [] : names.map((name, index) => [name, index]));
  for (const [name, value] of named) set(indexes.get(name) ?? Number(name) - 1, value);
  return values;
}

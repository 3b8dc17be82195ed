// Matches the arguments of a client with the parameters of its statement.

import { SqlError } from "./sql-error.js";
import type { StoredValue } from "./stored-value.js";

export interface Parameters {
  /** By SQLite's index, from 0: the name with its first character; null for `?`, and for a gap in the numbers. */
  readonly names: readonly (string | null)[];
  /** The index for each `?` of the text that SQLite gets. */
  readonly uses: readonly number[];
}

export interface Arguments {
  readonly positional: readonly StoredValue[];
  /** A name may lack its first character. */
  readonly named: ReadonlyMap<string, StoredValue>;
}

export const NO_ARGUMENTS: Arguments = { positional: [], named: new Map() };

/** The value of each `?`. As with a local file, names that the statement does not have are ignored. */
export function valuesFor({ names, uses }: Parameters, { positional, named }: Arguments): StoredValue[] {
  if (positional.length > names.length)
    throw new SqlError(
      "ARGS_INVALID",
      `the statement has ${names.length} parameters, but got ${positional.length} arguments`,
    );
  return uses.map((index) => {
    const name = names[index] ?? null;
    const key = name === null || named.has(name) ? name : name.slice(1);
    const value = key !== null && named.has(key) ? named.get(key) : positional[index];
    if (value !== undefined) return value;
    throw new SqlError("ARGS_INVALID", `the parameter ${name ?? index + 1} has no argument`);
  });
}

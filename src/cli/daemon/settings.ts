// What a setting is, and how its value is given.
import { UsageError } from "../failures.js";
import { parseBoolean } from "../format/go-boolean.js";
import { type Environment, type Prefix, variableName } from "../variables.js";

export interface Setting {
  /** The flag without its dashes, and the key in the file. */
  readonly name: string;
  readonly placeholder: string;
  readonly description: string;
  /** As shown in the help. Empty if it depends on other settings. */
  readonly standard: string;
  /** In the file, 1e3 and 1000 mean the same. */
  readonly isNumber?: true;
  /** A boolean, which as a flag needs no value. */
  readonly isSwitch?: true;
}

export function setting<Name extends string>(
  name: Name,
  placeholder: string,
  description: string,
  standard = "",
) {
  return { name, placeholder, description, standard };
}

/** A value and its source: "--name", "SYNOD_NAME", "ETCD_NAME" or "name in <file>". */
export interface Given {
  readonly text: string;
  readonly source: string;
}

/** All settings by name: Synod's own, etcd's, and unknown ones. */
export type AllSettings = ReadonlyMap<string, Given>;

/** As in etcd, an empty variable counts as not set. */
export function variablesOf(
  environment: Environment,
  prefix: Prefix,
  names: readonly string[],
): Map<string, Given> {
  const found = new Map<string, Given>();
  for (const name of names) {
    const source = variableName(prefix, name);
    // Docker keeps the carriage returns of environment files saved on Windows.
    const text = environment[source]?.replace(/\r$/, "");
    if (text) found.set(name, { text, source });
  }
  return found;
}

/** Throws `UsageError`. */
export function isOn(given: Given): boolean {
  const value = parseBoolean(given.text.trim());
  if (value !== null) return value;
  throw new UsageError(`${given.source}: "${given.text}" is not valid; use true or false`);
}

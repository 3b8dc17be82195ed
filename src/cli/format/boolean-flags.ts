// Accepts `--prefix=true` and `--prefix=false` for boolean flags, as Go's programs do.
import type { Command } from "commander";
import { UsageError } from "../failures.js";
import { parseBoolean } from "./go-boolean.js";

/**
 * Rewrites the flags of `command` and of those above it for commander: `--flag=true` becomes `--flag`.
 * `--flag=false` is removed, or becomes `--no-flag` if that exists.
 */
export function withoutBooleanValues(command: Command, args: readonly string[]): string[] {
  const names = booleanFlags(command);
  const end = args.indexOf("--");
  const flags = end < 0 ? args : args.slice(0, end);
  const plain = flags.flatMap((arg) => {
    const [, name, value] = /^(--[a-z-]+)=(.*)$/s.exec(arg) ?? [];
    if (name === undefined || value === undefined || !names.has(name)) return [arg];
    const isOn = parseBoolean(value);
    const negated = name.replace("--", "--no-");
    if (isOn !== null) return isOn ? [name] : names.has(negated) ? [negated] : [];
    const fault = `strconv.ParseBool: parsing ${JSON.stringify(value)}: invalid syntax`;
    throw new UsageError(`invalid argument ${JSON.stringify(value)} for "${name}" flag: ${fault}`);
  });
  return end < 0 ? plain : [...plain, ...args.slice(end)];
}

function booleanFlags(command: Command): Set<string> {
  const own = command.options
    .filter((option) => option.isBoolean() || option.negate)
    .map((option) => option.long ?? "");
  return new Set([...own, ...(command.parent === null ? [] : booleanFlags(command.parent))]);
}

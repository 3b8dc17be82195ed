// Finds the programs that the machine must provide.
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";

/** Looks in `first`, and then in PATH. `advice` says how to get the program if it is in neither. */
export function findProgram(
  name: string,
  advice: string,
  first: readonly (string | undefined)[] = [],
): string {
  const folders = [...first, ...(process.env.PATH ?? "").split(delimiter)];
  const path = folders.flatMap((folder) => (folder ? [join(folder, name)] : [])).find(existsSync);
  if (path === undefined) throw new Error(`${name} is not in PATH: ${advice}`);
  return path;
}

// The data directory argument of `check` and `status`.
import { statSync } from "node:fs";
import { DataDirectoryError } from "../../library/wal/data-directory-error.js";
import { type Inspection, inspectDirectory } from "../../server/inspect/inspect-directory.js";
import { CommandFailed, UsageError } from "../failures.js";

/** Throws `UsageError` if `path` is not a directory, `CommandFailed` if it cannot be inspected. */
export async function inspected(path: string | undefined, isDeep: boolean): Promise<Inspection> {
  if (!path) throw new UsageError("specify a data directory");
  const found = statSync(path, { throwIfNoEntry: false });
  if (found === undefined) throw new UsageError(`${path} does not exist; specify the member's --data-dir`);
  if (!found.isDirectory())
    throw new UsageError(`${path} is not a directory; specify the member's --data-dir`);
  try {
    return await inspectDirectory(path, isDeep);
  } catch (error) {
    const isOfDisk = error instanceof Error && "syscall" in error;
    if (error instanceof DataDirectoryError || isOfDisk) throw new CommandFailed(error.message);
    throw error;
  }
}

/** Returns the only argument, if there is one. */
export function onlyArgument(args: readonly string[]): string | undefined {
  if (args.length > 1) throw new UsageError("specify only one data directory");
  return args[0];
}

// The data directory argument of `check` and `status`.
import { statSync } from "node:fs";
import { fileErrorIn, fileSentence } from "../../library/node/directory/file-errors.js";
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
    if (error instanceof DataDirectoryError) throw new CommandFailed(error.message);
    const ofDisk = fileErrorIn(error);
    throw ofDisk === null ? error : new CommandFailed(fileSentence(ofDisk, path));
  }
}

/** Returns the only argument, if there is one. */
export function onlyArgument(args: readonly string[]): string | undefined {
  if (args.length > 1) throw new UsageError("specify only one data directory");
  return args[0];
}

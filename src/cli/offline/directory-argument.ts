// The data directory argument of the commands that work offline.

import { statSync } from "node:fs";
import { fileErrorIn, fileSentence } from "../../library/node/directory/file-errors.js";
import type { Inspection } from "../../library/offline/inspection.js";
import { DataDirectoryError } from "../../library/wal/data-directory-error.js";
import { messageForOperator } from "../../server/wording.js";
import { CommandFailed, UsageError } from "../failures.js";
import { inspectAnyDirectory } from "./products.js";

/** Throws `UsageError` if `path` is not a directory, `CommandFailed` if it cannot be inspected. */
export async function inspected(given: string | undefined, isDeep: boolean): Promise<Inspection> {
  const path = directoryAt(given);
  try {
    return await inspectAnyDirectory(path, isDeep);
  } catch (error) {
    throw failureIn(path, error);
  }
}

/** Turns an error of the directory or its disk into `CommandFailed`. */
export function failureIn(path: string, error: unknown): unknown {
  if (error instanceof DataDirectoryError) return new CommandFailed(messageForOperator(error));
  const ofDisk = fileErrorIn(error);
  return ofDisk === null ? error : new CommandFailed(fileSentence(ofDisk, path));
}

/** Throws `UsageError` if `path` is not a directory. */
export function directoryAt(path: string | undefined): string {
  if (!path) throw new UsageError("specify a data directory");
  const found = statSync(path, { throwIfNoEntry: false });
  if (found === undefined) throw new UsageError(`${path} does not exist; specify the member's --data-dir`);
  if (!found.isDirectory())
    throw new UsageError(`${path} is not a directory; specify the member's --data-dir`);
  return path;
}

/** Returns the only argument, if there is one. */
export function onlyArgument(args: readonly string[]): string | undefined {
  if (args.length > 1) throw new UsageError("specify only one data directory");
  return args[0];
}

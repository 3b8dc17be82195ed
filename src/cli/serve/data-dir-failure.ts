// Reports what is wrong with the `--data-dir` of a member.

import { fileErrorIn, fileSentence } from "../../library/node/directory/file-errors.js";
import { DataDirectoryError } from "../../library/wal/data-directory-error.js";
import { messageForOperator } from "../../server/wording.js";
import { CommandFailed } from "../failures.js";

/** Returns `CommandFailed` for an error of the directory or its file system, and other errors unchanged. */
export function dataDirFailure(error: unknown, dataDir: string): unknown {
  if (error instanceof DataDirectoryError)
    return new CommandFailed(`--data-dir ${dataDir}: ${messageForOperator(error)}`);
  const found = fileErrorIn(error);
  return found === null
    ? error
    : new CommandFailed(`--data-dir ${dataDir}: ${fileSentence(found, dataDir, true)}`);
}

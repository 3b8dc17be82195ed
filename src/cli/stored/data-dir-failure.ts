// Reports what is wrong with the `--data-dir` of a member.

import { join } from "node:path";
import { fileErrorIn, fileSentence } from "../../library/node/directory/file-errors.js";
import { exists } from "../../library/node/directory/file-names.js";
import { DataDirectoryError } from "../../library/wal/data-directory-error.js";
import { IDENTITY_NAME } from "../../library/wal/open-log.js";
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

/** Whether a member was started or restored in the directory. Throws `CommandFailed`. */
export function hasData(dataDir: string, below = ""): Promise<boolean> {
  return exists(join(dataDir, below, IDENTITY_NAME)).catch((error) => {
    throw dataDirFailure(error, dataDir);
  });
}

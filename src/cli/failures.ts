// The two ways in which a command can fail, with their exit statuses.
import { fileErrorIn, fileSentence } from "../library/node/directory/file-errors.js";

/** Wrong usage: exit status 2, with the message and the usage line on standard error. */
export class UsageError extends Error {
  override readonly name = "UsageError";
}

/** The command failed: exit status 1 unless etcdctl has another one, with the message on standard error. */
export class CommandFailed extends Error {
  override readonly name = "CommandFailed";
  readonly status: number;

  constructor(text: string, status = 1) {
    super(text);
    this.status = status;
  }
}

/** The exit status of a member that was removed from its cluster, and need not be started again. */
export const REMOVED_STATUS = 3;

const MISSING_STORE =
  "this command needs the package lmdb, whose native part is not installed. It is an optional dependency: reinstall " +
  "Synod without --omit=optional. If there is none for this platform, build lmdb 3.5.12 and set LMDB_PREBUILD to its folder";

/** Turns an error about a file, or the absence of lmdb, into a `CommandFailed`. Returns others as they are. */
export function explained(error: unknown): unknown {
  const ofFile = fileErrorIn(error);
  if (ofFile?.path !== undefined) return new CommandFailed(fileSentence(ofFile, ofFile.path));
  const isMissing = error instanceof Error && error.message.startsWith("No native build was found");
  return isMissing ? new CommandFailed(MISSING_STORE) : error;
}

/** Resolves with the failure instead of rejecting. Other errors are bugs, and still reject. */
export async function orFailure<T>(outcome: Promise<T>): Promise<T | CommandFailed> {
  try {
    return await outcome;
  } catch (error) {
    if (error instanceof CommandFailed) return error;
    throw error;
  }
}

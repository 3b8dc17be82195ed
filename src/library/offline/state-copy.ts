// Temporary copies of a stopped replica's state. Opening a state writes to it, even if it is only read afterwards.
import { chmod, constants, copyFile, mkdir, readdir, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isNoSpace } from "../../base/no-space.js";
import { messageOf } from "../../base/thrown.js";
import { withTemporaryFile } from "../node/backup/local-files.js";
import { fileErrorIn } from "../node/directory/file-errors.js";
import { DataDirectoryError } from "../wal/data-directory-error.js";

/** Copies the folder `name`, whose state is in files that are called `state-*`, from one data directory to another. */
export async function copyStateFolder(name: string, from: string, to: string): Promise<void> {
  await mkdir(join(to, name), { recursive: true });
  for (const file of await readdir(join(from, name))) {
    const copy = join(to, name, file);
    // Of a state that was set aside, only the name matters.
    if (!file.startsWith("state-")) await writeFile(copy, "");
    else await copyFile(join(from, name, file), copy, constants.COPYFILE_FICLONE);
    await chmod(copy, 0o600);
  }
}

/** Calls `use` with a temporary data directory that has such a copy. */
export function withStateCopy<T>(
  name: string,
  dataDir: string,
  use: (copy: string) => Promise<T>,
): Promise<T> {
  return withTemporaryFile(async (copy) => {
    await copyStateFolder(name, dataDir, copy);
    return use(copy);
  });
}

/** Only the temporary copies are written, so such an error says nothing about the data directory. */
export function isOfScratch(error: unknown): boolean {
  return isNoSpace(error) || fileErrorIn(error)?.syscall === "mkdtemp";
}

/** Whether the error says that files of the data directory are damaged or cannot be read. */
export function isOfStoredFiles(error: unknown): boolean {
  return (error instanceof DataDirectoryError || fileErrorIn(error) !== null) && !isOfScratch(error);
}

export function notCopied(cause: unknown): DataDirectoryError {
  return new DataDirectoryError(
    `cannot copy the state to ${tmpdir()}: ${messageOf(cause)}; set TMPDIR to a directory that this process can ` +
      "write to, with twice as much free space as the state takes up",
    { cause },
  );
}

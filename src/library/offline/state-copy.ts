// Temporary copies of a stopped replica's state. Opening a state writes to it, even if it is only read afterwards.
import { chmod, constants, copyFile, mkdir, readdir, stat, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readAgain } from "../../base/io-error.js";
import { isNoSpace } from "../../base/no-space.js";
import { messageOf } from "../../base/thrown.js";
import { withTemporaryFile } from "../node/backup/local-files.js";
import { fileErrorIn } from "../node/directory/file-errors.js";
import { exists } from "../node/directory/file-names.js";
import { DataDirectoryError } from "../wal/data-directory-error.js";

/** Chooses the files whose content is copied. */
type IsNeeded = (file: string) => boolean;

/** Null unless the data directory has a folder of that name. */
export async function filesInFolder(name: string, dataDir: string): Promise<string[] | null> {
  const path = join(dataDir, name);
  return (await exists(path)) && (await stat(path)).isDirectory() ? readdir(path) : null;
}

/**
 * Copies the folder `name` from one data directory to another. A file that is not needed, such as a state that was set
 * aside, keeps only its name and size, and takes no space.
 */
export async function copyStateFolder(
  name: string,
  from: string,
  to: string,
  isNeeded: IsNeeded = (file) => file.startsWith("state-"),
): Promise<void> {
  await mkdir(join(to, name), { recursive: true });
  for (const file of await readdir(join(from, name))) {
    const original = join(from, name, file);
    const copy = join(to, name, file);
    if (isNeeded(file)) {
      await readAgain(() => copyFile(original, copy, constants.COPYFILE_FICLONE));
      await chmod(copy, 0o600);
    } else {
      await writeFile(copy, "");
      await truncate(copy, (await stat(original)).size);
    }
  }
}

/** Calls `use` with a temporary data directory that has such a copy. */
export function withStateCopy<T>(
  name: string,
  dataDir: string,
  use: (copy: string) => Promise<T>,
  isNeeded?: IsNeeded,
): Promise<T> {
  return withTemporaryFile(async (copy) => {
    await copyStateFolder(name, dataDir, copy, isNeeded);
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

// A temporary copy of a store, for those who only want to read it: lmdb writes even then.

import { access, constants, copyFile, type FileHandle, mkdtemp, open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isIoError, readAgain } from "../../base/io-error.js";
import { DataDirectoryError } from "../../library/for-products/errors.js";
import { deletingAfter } from "../../library/for-products/files.js";
import { STORE_NAME } from "../../library/for-products/storage.js";

const FILE = "data.mdb";
const READ_BYTES = 1 << 20;

/**
 * Copies the store of the data directory into a new directory, which is removed when `use` is done. `use` gets null if
 * the disk cannot read all of the store.
 */
export async function withStoreCopy<T>(
  dataDir: string,
  use: (directory: string | null) => Promise<T>,
): Promise<T> {
  const scratch = await mkdtemp(join(tmpdir(), "synod-store-")).catch((error) => {
    throw notCopied(error);
  });
  return deletingAfter(scratch, async () => {
    const isWhole = await copy(join(dataDir, STORE_NAME, FILE), join(scratch, FILE));
    return use(isWhole ? scratch : null);
  });
}

/** An error while copying says nothing about the store itself. */
function notCopied(error: unknown): DataDirectoryError {
  const { message } = error as Error;
  return new DataDirectoryError(
    `cannot copy the store to ${tmpdir()}: ${message}; set TMPDIR to a directory that this process can write to, ` +
      "with twice as much free space as store/data.mdb takes up",
    { cause: error },
  );
}

/** Returns false if the disk cannot read the whole file. */
async function copy(from: string, to: string): Promise<boolean> {
  await access(from, constants.R_OK);
  try {
    await readAgain(() => copyFile(from, to, constants.COPYFILE_FICLONE));
    return true;
  } catch (error) {
    // The system does not say whether reading or writing failed.
    if (isIoError(error) && !(await canBeRead(from))) return false;
    throw notCopied(error);
  }
}

async function canBeRead(path: string): Promise<boolean> {
  const bytes = Buffer.alloc(READ_BYTES);
  let file: FileHandle | undefined;
  try {
    file = await open(path, "r");
    while ((await file.read(bytes, 0, READ_BYTES)).bytesRead > 0);
    return true;
  } catch (error) {
    if (!isIoError(error)) throw error;
    return false;
  } finally {
    await file?.close();
  }
}

// Detects that lmdb failed for lack of space. A failed transaction has changed nothing.
import { statfs } from "node:fs/promises";
import { noSpace } from "../../base/no-space.js";
import { reasonOf } from "./errors.js";

const MAP_FULL = -30792;
const ENOSPC = 28;
const EDQUOT = 122;
/** lmdb's error for an incomplete write. */
const EIO = 5;
/** Space for pages of the tree that a transaction changes in addition to those that it fills. */
const PAGES_BYTES = 1 << 20;

/** Runs writes of about `bytes`. If there is no space for them, throws an error for which `isNoSpace` is true. */
export async function inRoom<T>(directory: string, bytes: number, writes: () => Promise<T>): Promise<T> {
  try {
    return await writes();
  } catch (error) {
    const cause = await reasonOf(error);
    const { code } = cause as { code?: unknown };
    if (code === MAP_FULL) throw noSpace(`the store in ${directory} has reached its maximum size`, cause);
    if (code === ENOSPC || code === EDQUOT || (code === EIO && (await isFull(directory, bytes)))) {
      throw noSpace(`no space left on device for the store in ${directory}`, cause);
    }
    throw cause;
  }
}

/** An incomplete write looks like a failing disk. The free space tells the difference. */
async function isFull(directory: string, bytes: number): Promise<boolean> {
  const { bavail, bsize } = await statfs(directory);
  return bavail * bsize < 2 * bytes + PAGES_BYTES;
}

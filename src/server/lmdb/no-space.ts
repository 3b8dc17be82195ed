// Detects that lmdb failed for lack of space. A failed transaction has changed nothing.
import { statfs } from "node:fs/promises";
import { constants } from "node:os";
import { noSpace } from "../../base/no-space.js";
import { reasonOf } from "./errors.js";
import { diskFull, TREE_BYTES } from "./growth.js";

const MAP_FULL = -30792;
/** lmdb reports an incomplete write as EIO. */
const { ENOSPC, EDQUOT, EIO } = constants.errno;
/** On Windows it reports that system's own numbers: two for a full disk, and one for a quota. */
const NO_SPACE: readonly unknown[] = process.platform === "win32" ? [39, 112, 1295] : [ENOSPC, EDQUOT];

/**
 * Runs writes of about `bytes`. If there is no space for them, throws an error for which `isNoSpace` is true.
 * `wasFull`: the disk was full just before. It may no longer be when they have failed.
 */
export async function inRoom<T>(
  directory: string,
  bytes: number,
  writes: () => Promise<T>,
  wasFull = false,
): Promise<T> {
  try {
    return await writes();
  } catch (error) {
    const cause = await reasonOf(error);
    const { code } = cause as { code?: unknown };
    if (code === MAP_FULL) throw noSpace(`the store in ${directory} has reached its maximum size`, cause);
    if (NO_SPACE.includes(code) || (code === EIO && (wasFull || (await isFull(directory, bytes))))) {
      throw diskFull(directory, cause);
    }
    throw cause;
  }
}

/** An incomplete write looks like a failing disk. The free space tells the difference. */
async function isFull(directory: string, bytes: number): Promise<boolean> {
  const { bavail, bsize } = await statfs(directory);
  return bavail * bsize < 2 * bytes + TREE_BYTES;
}

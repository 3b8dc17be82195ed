// How much disk space a member's store uses and can still use. Also works while the store is not available.
import { stat, statfs } from "node:fs/promises";
import { join } from "node:path";
import { STORE_NAME } from "../../library/for-products/storage.js";

export interface StoreRoom {
  readonly usedBytes: number;
  /** Free space on the disk, which other files can use too. */
  readonly freeBytes: number;
}

export async function storeRoom(dataDir: string): Promise<StoreRoom> {
  const { bavail, bsize } = await statfs(dataDir);
  return { usedBytes: await sizeOf(join(dataDir, STORE_NAME, "data.mdb")), freeBytes: bavail * bsize };
}

/** Less than the length of the file if it has holes. Space that is allocated beyond its end does not count. */
export async function storeBytesOnDisk(dataDir: string): Promise<number> {
  const { size, blocks } = await stat(join(dataDir, STORE_NAME, "data.mdb"));
  return Math.min(size, blocks * 512);
}

/** There is no file while a damaged store is being replaced. */
async function sizeOf(path: string): Promise<number> {
  try {
    return (await stat(path)).size;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return 0;
    throw error;
  }
}

// The space on the disk with the data directory.
import { statfsSync } from "node:fs";
import type { Clock } from "../../base/clock.js";

/** Every write asks. What a program can write in this time is far less than the reserve. */
const MAX_AGE_MS = 20;

export interface DiskSpace {
  readonly totalBytes: number;
  readonly freeBytes: number;
}

export function diskOf(dataDir: string, clock: Clock): () => DiskSpace {
  let last: { readonly at: number; readonly space: DiskSpace } | null = null;
  return () => {
    const now = clock.now();
    if (last === null || now > last.at + MAX_AGE_MS) {
      const { blocks, bavail, bsize } = statfsSync(dataDir);
      last = { at: now, space: { totalBytes: blocks * bsize, freeBytes: bavail * bsize } };
    }
    return last.space;
  };
}

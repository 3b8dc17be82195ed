// Allocates and frees disk blocks of a file with fallocate(2), which Node.js does not offer.
import type { Allocate } from "../../../server/lmdb/growth.js";
import { openCLibrary } from "../../daemon/c-library.js";

/** `FALLOC_FL_KEEP_SIZE`: the length of the file does not change. */
const KEEP_SIZE = 1;
/** `FALLOC_FL_PUNCH_HOLE`. */
const PUNCH_HOLE = 2;

/** Rejects without Linux or ffi-rs, and on 32-bit systems, where the function takes other types. */
export function openAllocate(): Promise<Allocate> {
  return openFallocate(KEEP_SIZE);
}

/** Rejects like `openAllocate`. */
export function openDeallocate(): Promise<Allocate> {
  return openFallocate(KEEP_SIZE | PUNCH_HOLE);
}

async function openFallocate(mode: number): Promise<Allocate> {
  if (!process.arch.endsWith("64")) throw new Error(`fallocate is not used on ${process.arch}`);
  const call = await openCLibrary();
  return async (descriptor, from, bytes) => {
    const values = [descriptor, mode, BigInt(from), BigInt(bytes)];
    // It may wait for a sync of the disk. The reason for a failure is only known to a call in this thread.
    if ((await call.inThread("fallocate", ...values)) < 0) call("fallocate", ...values);
  };
}

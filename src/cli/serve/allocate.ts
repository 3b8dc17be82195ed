// Allocates disk blocks for a file with fallocate(2), which Node.js does not offer.
import type { Allocate } from "../../server/lmdb/growth.js";
import { openCLibrary } from "./c-library.js";

/** `FALLOC_FL_KEEP_SIZE`: the length of the file does not change. */
const KEEP_SIZE = 1;

/** Rejects without ffi-rs, and on 32-bit systems, where the function takes other types. */
export async function openAllocate(): Promise<Allocate> {
  if (!process.arch.endsWith("64")) throw new Error(`fallocate is not used on ${process.arch}`);
  const call = await openCLibrary();
  return async (descriptor, from, bytes) => {
    const values = [descriptor, KEEP_SIZE, BigInt(from), BigInt(bytes)];
    // It may wait for a sync of the disk. The reason for a failure is only known to a call in this thread.
    if ((await call.inThread("fallocate", ...values)) < 0) call("fallocate", ...values);
  };
}

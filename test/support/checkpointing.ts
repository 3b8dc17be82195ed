// Sizes that give a small store checkpoints of its index.
import type { StoreSizes } from "../../src/server/kv/sizes.js";

/** One is due after so many `records`. A commit adds `keys` to it, or `keysPerRecord`, in chunks of `chunkKeys`. */
export function checkpointing(
  records: number,
  keys: number,
  keysPerRecord: number,
  chunkKeys: number,
): Partial<StoreSizes> {
  return {
    checkpointRecords: records,
    checkpointKeys: keys,
    checkpointKeysPerRecord: keysPerRecord,
    checkpointChunkKeys: chunkKeys,
  };
}

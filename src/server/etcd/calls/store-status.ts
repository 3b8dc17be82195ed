// Status of this member's store. Asked locally, because status and metrics must not wait for a quorum.
import type { Distribution } from "../../../base/histogram.js";
import { Unavailable } from "../../../library/for-products/errors.js";
import type { KvAnswer } from "../../kv/state/commands.js";
import { type KvReplica, limitsOf } from "./kv-replica.js";

/** What is known about the disk without asking the store. */
export interface StoreDisk {
  /** Duration of commits, in seconds. */
  readonly commits: Distribution;
  room(): Promise<{ readonly usedBytes: number; readonly freeBytes: number }>;
  /** Resolves when the records of compacted revisions are freed. */
  compacted(): Promise<void>;
  /** Resolves when the store has given its unused space back. */
  defragment(): Promise<void>;
}

export type StoreStatus = KvAnswer & { readonly kind: "status" };

export const NO_STORE_STATUS: StoreStatus = {
  kind: "status",
  revision: 0,
  compactRevision: 0,
  keys: 0,
  size: 0,
  sizeInUse: 0,
};

/** Returns null while the state may not be read; the alarms say why. */
export async function storeStatusOf(replica: KvReplica): Promise<StoreStatus | null> {
  try {
    const answer = await replica.read({ kind: "status" }, { local: true });
    if (answer.kind !== "status") throw new TypeError(`the machine answered status with ${answer.kind}`);
    return answer;
  } catch (error) {
    if (error instanceof Unavailable && !replica.status().isServing) return null;
    throw error;
  }
}

/**
 * Returns the status of the store and its quota, or else the size to which it can grow. While the state may not be
 * read, everything but the size comes from `known`.
 */
export async function storeSizeOf(
  replica: KvReplica,
  disk: StoreDisk,
  known: StoreStatus = NO_STORE_STATUS,
): Promise<{ readonly store: StoreStatus; readonly limit: number }> {
  const { usedBytes, freeBytes } = await disk.room();
  const store = (await storeStatusOf(replica)) ?? { ...known, size: usedBytes };
  // A full disk still has reserved space, but not for new data.
  const growth = replica.status().isOutOfSpace ? 0 : freeBytes;
  return { store, limit: limitsOf(replica).quota || store.size + growth };
}

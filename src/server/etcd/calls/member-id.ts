// The 64-bit ids that etcd's clients see: a hash of the cluster id, and for members a hash of cluster and replica id.
// Replica ids are never reused in a cluster, so neither are these.
import { createHash } from "node:crypto";

/** `clusterId` has 16 hex digits. */
export function clusterIdOf(clusterId: string): bigint {
  if (!/^[0-9a-f]{16}$/.test(clusterId))
    throw new TypeError(`a cluster id is 16 hex digits, not ${clusterId}`);
  return BigInt(`0x${clusterId}`);
}

/** Replica 0 becomes 0, etcd's "none". */
export function memberIdOf(clusterId: string, replica: number): bigint {
  if (replica === 0) return 0n;
  return createHash("sha256").update(`${clusterId}/${replica}`).digest().readBigUInt64BE();
}

// Where etcd's defaults are too small for an extracted store, and which limits of its cluster etcd does not have.
import { formatSize } from "../../base/byte-size.js";
import type { Extracted } from "../../server/backup/extract-snapshot.js";
import { LIMIT_NAMES } from "../../server/kv/state/cluster-limits.js";

const MIB = 2 ** 20;
const GIB = 2 ** 30;
const ETCD = { quota: 2 * GIB, advisedQuota: 8 * GIB, requestBytes: 1.5 * MIB, txnOps: 128 } as const;
/** What a request has besides its key and value, generously. */
const REQUEST_OVERHEAD = 1024;

/** One sentence for each. */
export function etcdNeeds({
  bytes,
  largestPut,
  limits,
}: Pick<Extracted, "bytes" | "largestPut" | "limits">): string[] {
  const needs: string[] = [];
  const { "quota-backend-bytes": ownQuota, "max-txn-ops": txnOps } = limits;
  // etcd's quota counts the whole file, and this one has no free pages yet.
  const quota = Math.max(roundUp(2 * bytes, GIB), ownQuota);
  if (quota > ETCD.quota) {
    const cause = quota === ownQuota ? "the cluster had that quota" : `the file has ${formatSize(bytes)}`;
    needs.push(
      `start etcd with --quota-backend-bytes=${quota}: ${cause}, and by default etcd refuses puts from 2 GiB on`,
    );
  }
  if (bytes > ETCD.advisedQuota)
    needs.push(
      "etcd advises against more than 8 GiB: if you can, delete keys, compact, and save another backup",
    );
  const request = largestPut + REQUEST_OVERHEAD;
  if (request > ETCD.requestBytes) {
    needs.push(
      `start etcd with --max-request-bytes=${roundUp(request, MIB)}, or clients cannot write the largest value (${formatSize(largestPut)}) again`,
    );
  }
  if (txnOps > ETCD.txnOps)
    needs.push(
      `start etcd with --max-txn-ops=${txnOps}: the cluster had that limit, and etcd's is ${ETCD.txnOps}`,
    );
  if (txnOps === 0)
    needs.push(
      `start etcd with a --max-txn-ops that suits your clients: the cluster had no limit, and etcd's is ${ETCD.txnOps}`,
    );
  const lost = LIMIT_NAMES.filter((name) => name.endsWith("-per-user") && limits[name] > 0);
  if (lost.length > 0)
    needs.push(`etcd has no limits for each user, so it will not enforce ${lost.join(", ")}`);
  return needs;
}

function roundUp(bytes: number, unit: number): number {
  return Math.ceil(bytes / unit) * unit;
}

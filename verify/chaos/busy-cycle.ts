// The busy cycles: before anything is killed, all members share one processor, every sync is slow, and clients write
// large values. Rule: a cluster in which nothing fails keeps its leader and answers every write, however busy it is.
import type { RealCluster } from "../../test/support/real-cluster.js";

/** One in so many cycles; in the half of `BadDisk`'s period in which no sectors go bad. */
const PERIOD = 16;
const PLACE = 6;
/** As long as a request to etcd may well be. */
export const LARGE_BYTES = 1_000_000;
/** Large values in a busy cycle: a few more than are waited for, so that some are in flight at the kill. */
export const LARGE_WRITES = 56;
export const LARGE_AWAITED = 48;
/**
 * Changes of leader and failed writes in one cycle. A machine that is busy with other things may cause one now and
 * then. In a cluster that sends more than its disks and links carry, most writes fail.
 */
export const MOST_CHANGES = 4;
export const MOST_FAILED = 12;

/** Every sync takes 25 ms longer. */
export const BUSY_FAULTS: readonly string[] = ["slow-sync:1"];

export function isBusy(cycle: number): boolean {
  return cycle % PERIOD === PLACE;
}

/** The most that any of the members has seen since it started. */
export async function leaderChanges(cluster: RealCluster): Promise<number> {
  const seen = cluster.members.map((_, i) => cluster.metric(i, "etcd_server_leader_changes_seen_total"));
  return Math.max(...(await Promise.all(seen)).map((count) => count || 0));
}

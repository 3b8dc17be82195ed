// The busy cycles: before anything is killed, all members share one processor, every sync is slow, and clients write
// large values. Rule: a cluster in which nothing fails keeps its leader and answers every write, however busy it is.
import { get } from "../../test/system/cluster/processes.js";
import type { Member } from "./member.js";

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
export async function leaderChanges(members: readonly Member[]): Promise<number> {
  const texts = await Promise.all(
    members.map(({ plan }) => get(`http://127.0.0.1:${plan.clientPort}/metrics`)),
  );
  const seen = texts.map((text) => /^etcd_server_leader_changes_seen_total (\d+)$/m.exec(text ?? "")?.[1]);
  return Math.max(...seen.map((count) => Number(count ?? 0)));
}

// Lets a member miss changes, and brings it back.
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { RealCluster } from "../../test/support/real-cluster.js";
import { fill } from "./load.js";
import { clientOf, mark, servesNewest } from "./member-calls.js";

/** Time for buffered data to be written, and for garbage collectors to run. */
export const SETTLE_MS = 10_000;

/** Stops a follower, `away`, and then puts the keys. */
export async function fillWithoutOne(
  cluster: RealCluster,
  keys: number,
  valueBytes: number,
): Promise<{ away: number; fillSeconds: number }> {
  const away = ((await cluster.leader()) + 1) % cluster.members.length;
  await cluster.signal(away, "SIGTERM");
  const clients = cluster.endpoints.filter((_, i) => i !== away).map(clientOf);
  try {
    const startedAt = performance.now();
    await fill(clients, keys, valueBytes);
    const fillSeconds = (performance.now() - startedAt) / 1000;
    await sleep(SETTLE_MS);
    return { away, fillSeconds };
  } finally {
    for (const client of clients) client.close();
  }
}

/** Starts member `i`, and returns the seconds until it has everything: until it shows a change made just before. */
export async function bringBack(cluster: RealCluster, i: number, withinMs: number): Promise<number> {
  const text = randomUUID();
  const other = clientOf(cluster.endpoint((i + 1) % cluster.members.length));
  await mark(other, text).finally(() => other.close());
  const startedAt = performance.now();
  cluster.launch(i);
  await servesNewest(cluster.endpoint(i), text, withinMs);
  return (performance.now() - startedAt) / 1000;
}

// Stops a node whose program the catalog rules out. Rule: only the latest catalog decides. A node that replays its log
// also passes older ones, such as that of a type which has since been deleted.

import type { MachineMismatch } from "../../../library/for-products/errors.js";
import { failsUnlessBusy, pause, waitUntil } from "../../../library/for-products/replicas.js";
import type { Objects } from "../../machine/objects.js";
import { mismatchOf } from "../../machine/shapes.js";
import type { Group } from "../group.js";

const RETRY_MS = 100;

/** With shards, the hub checks the plan's catalog, which lacks only the early migrations of each shard. */
export function mismatchIn({ fit, catalog, ownEntries, place }: Objects): MachineMismatch | null {
  if (fit !== "behind") return null;
  const judged = [...catalog.entries].filter(([, { early }]) => place.shards === 1 || early !== undefined);
  return mismatchOf(new Map(judged), ownEntries);
}

/** Resolves when the replica is closed. */
export async function stopOnMismatch({ replica, objects }: Group): Promise<void> {
  while (replica.isOpen) {
    await waitUntil(replica, () => replica.isReadable && mismatchIn(objects) !== null);
    await failsUnlessBusy(replica, "compare the program with the catalog", async () => {
      await replica.catchUp();
      const mismatch = mismatchIn(objects);
      if (mismatch !== null) replica.fail(mismatch);
    });
    await pause(replica, RETRY_MS);
  }
}

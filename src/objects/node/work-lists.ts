// Reads the lists of waiting work from all shards, and names its items for the tasks that change them.
import type { ReadOptions } from "../../library/for-products/replicas.js";
import { idOf, shardOf } from "../machine/ids.js";
import { type Bookmark, START, type WorkList, type WorkPage } from "../machine/inspection.js";
import type { PendingWork } from "../machine/pending-work.js";
import type { Cluster } from "./backend.js";

export type WorkItem = Pick<PendingWork, "kind" | "type" | "key" | "id">;

export async function* listWork(
  cluster: Cluster,
  lists: readonly WorkList[],
  options?: ReadOptions,
): AsyncGenerator<PendingWork> {
  for (let shard = 0; shard < cluster.shards; shard += 1) {
    for (const list of lists) {
      for (let after: Bookmark | null = START; after !== null;) {
        const page = (await cluster.inspect(shard, { workPage: { list, after } }, options)) as WorkPage;
        yield* page.items;
        after = page.next;
      }
    }
  }
}

/** Resolves with whether there was such work. */
export async function changeWork(
  cluster: Cluster,
  change: "cancel" | "retry",
  { kind, type, key, id }: WorkItem,
): Promise<boolean> {
  const object = idOf(type, key);
  return (
    (await cluster.perform(shardOf(object, cluster.shards), { kind: change, work: { kind, object, id } })) ===
    true
  );
}

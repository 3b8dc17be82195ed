// A copy's side of a restore: the part of the backup from which it starts.
import { open } from "node:fs/promises";
import { join } from "node:path";
import { messageOf } from "../../../base/thrown.js";
import { BadBackup } from "../../../library/for-products/errors.js";
import { chunksOf } from "../../../library/for-products/files.js";
import type { RestoreSource } from "../../../library/for-products/storage.js";
import { type ClusterConfig, restoredConfig } from "../../../paxos/cluster/genesis.js";
import type { Plan } from "../mesh/plan.js";
import { entryFor } from "../mesh/view.js";

/** Folders in the data directory whose names begin like this are left over once the shards are formed. */
export const TEMPORARY = "backup-work-";
export const PARTS = `${TEMPORARY}parts`;

export function partOf(dataDir: string, shard: number, shards: number): string {
  return join(dataDir, PARTS, `${shard}-of-${shards}`);
}

/** How copy `id` starts. A founder reads its part only once, and a later member gets the state from the others. */
export function copyStart(
  { restored, founders }: Plan,
  { shard, id, dataDir }: { readonly shard: number; readonly id: number; readonly dataDir: string },
  cluster: ClusterConfig,
): { readonly cluster: ClusterConfig; readonly restore: RestoreSource | null } {
  if (restored === undefined) return { cluster, restore: null };
  const { sum } = restored;
  if (id > entryFor(founders, shard).length) return { cluster: restoredConfig(cluster, sum), restore: null };
  const path = partOf(dataDir, shard, founders.length);
  const check = async (): Promise<void> => {
    const file = await open(path).catch((cause: unknown) => {
      throw new BadBackup(
        `its part of the backup cannot be opened (${messageOf(cause)}): restore again, into empty directories`,
        { cause },
      );
    });
    await file.close();
  };
  return { cluster, restore: { path, slot: 1, sum, check, state: () => chunksOf(path) } };
}

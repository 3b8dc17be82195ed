// Restores a backup into shards, with the library's restore at both levels. That of the placement group splits the file
// into parts, and its cluster id keeps nodes with different files apart. Each founding copy then restores its part.
import { open, rm } from "node:fs/promises";
import { join } from "node:path";
import { isNoSpace } from "../../../base/no-space.js";
import { messageOf } from "../../../base/thrown.js";
import { BadBackup, MachineMismatch } from "../../../library/for-products/errors.js";
import { fileErrorIn } from "../../../library/for-products/files.js";
import { stateBytes } from "../../../library/for-products/machines.js";
import { sumWithShards } from "../../../library/for-products/replicas.js";
import { NodeDisk, type RestoreSource } from "../../../library/for-products/storage.js";
import type { Catalog, Entries } from "../../machine/catalog.js";
import { restoredWith } from "../../machine/caveats.js";
import { checkProgram } from "../../machine/shapes.js";
import { PARTS, partOf } from "../host/copy-backups.js";
import type { HubPort } from "../mesh/messages.js";
import type { PlacementState } from "../placement/placement-group.js";
import { Regrouping, type Tools } from "./regrouping.js";

interface Splitting extends Tools {
  readonly hub: Pick<HubPort, "warn">;
  readonly dataDir: string;
  readonly shards: number;
  readonly entries: Entries;
}

/** What the placement group restores for `backup`. Only an unused, locked data directory gets as far as `check`. */
export function placementGroupSource(backup: RestoreSource, options: Splitting): RestoreSource {
  // The library refuses a plain SQLite file.
  if (backup.database !== undefined) return backup;
  // The parts fit only this number of shards.
  const sum = sumWithShards(backup.sum, options.shards);
  let catalog: Catalog;
  return {
    path: backup.path,
    slot: 1,
    sum,
    async check() {
      catalog = await split(backup, options);
    },
    async *state() {
      yield stateBytes({ plan: null, restored: { sum, catalog } } satisfies PlacementState);
    },
  };
}

async function split(backup: RestoreSource, options: Splitting): Promise<Catalog> {
  const { hub, dataDir, shards, entries } = options;
  const folder = join(dataDir, PARTS);
  const paths = Array.from({ length: shards }, (_, shard) => partOf(dataDir, shard, shards));
  await rm(folder, { recursive: true, force: true });
  const disk = await NodeDisk.open(folder);
  try {
    const { catalog, sourceCaveats } = await Regrouping.into(paths, options, (rows) =>
      rows.add(backup.state()),
    );
    checkProgram(catalog.entries, entries);
    for (const path of paths) {
      const file = await open(path, "r+");
      await file.sync().finally(() => file.close());
    }
    await disk.syncDirectory();
    if (sourceCaveats !== null) hub.warn({ text: restoredWith(sourceCaveats) });
    return catalog;
  } catch (cause) {
    await rm(folder, { recursive: true });
    if (cause instanceof BadBackup || cause instanceof MachineMismatch) throw cause;
    if (isNoSpace(cause) || fileErrorIn(cause) !== null) throw cause;
    throw new BadBackup(`${backup.path} does not contain objects: ${messageOf(cause)}`, { cause });
  }
}

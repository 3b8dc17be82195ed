// Reads the number of shards from the placement group's files in the directory of a stopped node.
import { copyFile, mkdir } from "node:fs/promises";
import { join } from "node:path";
import type { Clock } from "../../base/clock.js";
import { withTemporaryFile } from "../../library/for-products/files.js";
import {
  executeSurviving,
  NodeDisk,
  SNAPSHOT_NAME,
  SnapshotFiles,
  SurvivingLog,
} from "../../library/for-products/storage.js";
import { placementMachine } from "../shards/placement/placement-group.js";

/** Null if the node has not learned the plan. Rejects if its files are damaged. */
export function readShardCount(dataDir: string, clock: Clock): Promise<number | null> {
  return withTemporaryFile(async (scratch) => {
    const disk = NodeDisk.forReading(dataDir);
    // Opening the snapshots would tidy their directory.
    await mkdir(scratch);
    for (const name of await disk.list())
      if (SNAPSHOT_NAME.test(name)) await copyFile(join(dataDir, name), join(scratch, name));
    const snapshots = await SnapshotFiles.open(NodeDisk.in(scratch));
    const machine = placementMachine();
    let held = { slot: 0, meta: new Uint8Array(0) as Uint8Array };
    if (snapshots.newest !== null) {
      const { meta, chunks } = await snapshots.load(snapshots.newest);
      await machine.restore(chunks);
      held = { slot: snapshots.newest.slot, meta };
    }
    // The number never changes, so any plan will do.
    if ((await machine.query("plan")) === null) {
      const log = await SurvivingLog.open(disk, held.slot, clock);
      await executeSurviving(machine, log, clock, { held }).finally(() => log.close());
    }
    return (await machine.query("plan"))?.wanted.length ?? null;
  });
}

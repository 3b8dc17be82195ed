// Notices when a cluster has started without the data in an earlier cluster's backups. After a deploy that has lost
// all disks, nothing else would show that the data is gone.
import { basename } from "node:path";
import { decodeFirstSector, SECTOR } from "../../replica/snapshots/format.js";
import type { Destination, StoredBackup } from "./destination.js";
import { parseBackupName } from "./names.js";

/** The file from which a cluster was restored. */
export interface Origin {
  /** Its path or URL. */
  readonly place: string;
  readonly slot: number;
}

/** The newest scheduled backup up to the time `upTo` that is not in the `ownSeries`. */
export function newestOfOthers(
  listed: readonly StoredBackup[],
  ownSeries: string,
  upTo: number,
): StoredBackup | undefined {
  return listed
    .filter(
      ({ isVerified, replica, series, at }) =>
        isVerified && replica !== 0 && at <= upTo && series !== ownSeries,
    )
    .sort((a, b) => a.at - b.at)
    .at(-1);
}

export function begunEmptyText(to: Destination, { name, series }: StoredBackup): string {
  return (
    `this cluster began empty beside the backups of another one, of which the newest is ${to.placeOf(name)}: if its data is ` +
    `missing here, restore that backup; otherwise move away those with ${series} in their names`
  );
}

/** Null if `origin` is known to be no older than `backup`. A file's time is no help: copying changes it. */
export async function olderOriginText(
  to: Destination,
  backup: StoredBackup,
  origin: Origin,
): Promise<string | null> {
  const named = parseBackupName(basename(origin.place));
  const isCurrent = named === null ? origin.slot >= (await slotOf(to, backup)) : named.at >= backup.at;
  if (isCurrent) return null;
  return (
    `this cluster has started from ${origin.place}, which may be older than the backup ${to.placeOf(backup.name)}: ` +
    "if data is missing here, restore that backup instead"
  );
}

/** Infinite if the backup is encrypted. */
async function slotOf(to: Destination, { name }: StoredBackup): Promise<number> {
  let head = Buffer.alloc(0);
  for await (const chunk of to.read(name)) {
    head = Buffer.concat([head, chunk]);
    if (head.length >= SECTOR) break;
  }
  return decodeFirstSector(head.subarray(0, SECTOR))?.slot ?? Number.POSITIVE_INFINITY;
}

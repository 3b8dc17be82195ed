// The revisions of a rewound key-value store, and how far a restore has to bump them.

import { basename, dirname } from "node:path";
import { isForeseen } from "../../base/thrown.js";
import { parseBackupName } from "../../library/node/backup/names.js";
import type { Reading } from "../../library/node/backup/places.js";
import type { Rewound } from "../../library/node/rewind/rewinding.js";
import { openArchive, type Source, withBackupAt } from "../../library/node/rewind/source.js";
import { revisionIn } from "../../server/product.js";

/** No cluster creates so many revisions in an hour. */
const REVISIONS_PER_HOUR = 1_000_000_000;
const HOUR_MS = 3_600_000;

export function revisionAt(place: string, reading: Reading): Promise<number | null> {
  return withBackupAt(place, reading, ({ head }) => revisionIn(head));
}

/**
 * What to add to the rewound `revision`, to exceed all that the cluster can have reached within the next hour. So must
 * those of any other cluster with backups in the same place, since an earlier restore has bumped that one already.
 */
export async function safeBump(
  { reading }: Source,
  { backup, time }: Rewound,
  revision: number,
): Promise<number> {
  const limitOf = (known: number, at: number): number =>
    known + REVISIONS_PER_HOUR * (1 + Math.ceil(Math.max(0, Date.now() - at) / HOUR_MS));
  // Without a time, the state is from the log of a data directory, which is far too short for an hour's worth.
  let limit = limitOf(revision, time ?? Date.now());
  const isScheduled = backup !== null && parseBackupName(basename(backup)) !== null;
  const archive = isScheduled ? await openArchive(`${dirname(backup)}/`, reading) : null;
  if (archive === null) return limit - revision;
  for (const { name, at } of new Map(archive.backups.map((each) => [each.series, each])).values()) {
    try {
      limit = Math.max(limit, limitOf((await revisionAt(archive.placeOf(name), reading)) ?? 0, at));
    } catch (error) {
      if (!isForeseen(error)) throw error;
      reading.warn(`the bump does not allow for the revisions of ${name}: ${error.message}`);
    }
  }
  return Math.ceil((limit - revision) / REVISIONS_PER_HOUR) * REVISIONS_PER_HOUR;
}

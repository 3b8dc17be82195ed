// Keeps a restore from silently losing the writes that were archived after the newest backup.

import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { BadBackup } from "../../replica/snapshots/bad-backup.js";
import { byProgress } from "../backup/archive/chains.js";
import type { NamedPiece } from "../backup/archive/piece-names.js";
import { PIECES_FOLDER, piecesNamed, seriesOf } from "../backup/archive/piece-names.js";
import type { Access, Destination } from "../backup/destination.js";
import { type NamedBackup, parseBackupName } from "../backup/names.js";
import { openDestination } from "../backup/open-destination.js";
import { failedAt, isPrefix } from "../backup/places.js";
import { isUrl } from "../s3/url.js";
import { timeText } from "./moment.js";
import { LATEST, listAround } from "./scope.js";

/** Rejects with `BadBackup` if there is a `newerLog`. */
export async function refuseIfLogIsNewer(from: string, access: Access): Promise<void> {
  const newer = await newerLog(from, access);
  if (newer === null) return;
  throw new BadBackup(
    `restoring ${newer.backup} would lose the writes up to ${timeText(newer.time)}, which are archived beside it: ` +
      `use synod snapshot rewind to get the latest state, and restore that. To go without them, restore a copy of the backup from another place`,
  );
}

/**
 * Null unless `from` stands for the newest backup of a cluster, and the archive beside it has later slots. Whoever
 * names an older scheduled backup than the last one wants to go back.
 */
export async function newerLog(
  from: string,
  access: Access,
): Promise<{ readonly backup: string; readonly time: number } | null> {
  const named = parseBackupName(basename(from));
  const isFolder = await isPrefix(from, access.warn, access.credentials);
  const isScheduled = named !== null && named.replica !== 0;
  const folder = isFolder ? from : dirname(from);
  if (!(isFolder || isScheduled) || !(isUrl(from) || existsSync(join(folder, PIECES_FOLDER)))) return null;
  const place = await openDestination(folder, access);
  const newest = (await place.list().catch(failedAt(from)))
    .filter(
      ({ isVerified, series, replica }) =>
        isVerified && (isFolder || (series === named?.series && replica !== 0)),
    )
    .sort((a, b) => a.at - b.at)
    .at(-1);
  if (newest === undefined || (!isFolder && newest.name !== named?.name)) return null;
  const later = await piecesAfter(place, newest).catch(failedAt(from));
  const last = later.sort(byProgress).findLast(({ after, slot }) => slot > after);
  return last === undefined ? null : { backup: place.placeOf(newest.name), time: last.time };
}

async function piecesAfter(
  { pieces: store }: Destination,
  { name, series, at }: NamedBackup,
): Promise<NamedPiece[]> {
  const own = piecesNamed(await store.list([name]));
  if (own.some(({ after, slot }) => slot > after)) return own;
  // A backup by hand has no chain. If a member crashed just after saving one, another may have continued the old chain.
  const savedSlot = own[0]?.slot ?? -1;
  const heads = (await store.heads()).filter((head) => series === undefined || seriesOf(head) === series);
  return (await listAround(store, heads, LATEST)).pieces.filter(
    ({ time, slot }) => time > at && slot > savedSlot,
  );
}

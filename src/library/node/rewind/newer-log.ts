// Keeps a restore from silently losing the writes that were archived after the newest backup.

import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { BadBackup } from "../../replica/snapshots/bad-backup.js";
import { byProgress } from "../backup/archive/chains.js";
import type { NamedPiece } from "../backup/archive/piece-names.js";
import { PIECES_FOLDER, piecesNamed } from "../backup/archive/piece-names.js";
import type { Access } from "../backup/destination.js";
import { NAME_START, parseBackupName } from "../backup/names.js";
import { openDestination } from "../backup/open-destination.js";
import { failedAt, isPrefix } from "../backup/places.js";
import { isUrl } from "../s3/url.js";
import { seriesOf } from "./archive.js";
import { timeText } from "./moment.js";

/**
 * Rejects with `BadBackup` if `from` stands for the newest backup of a cluster, and the archive beside it has later
 * slots. Whoever names an older backup wants to go back.
 */
export async function refuseIfLogIsNewer(from: string, access: Access): Promise<void> {
  const named = parseBackupName(basename(from));
  const isFolder = isUrl(from)
    ? await isPrefix(from, access.warn, access.credentials)
    : existsSync(join(from, PIECES_FOLDER));
  if (named?.series === undefined && !isFolder) return;
  const place = await openDestination(isFolder ? from : dirname(from), access);
  const pieces = piecesNamed(await place.pieces.list(NAME_START).catch(failedAt(from)));
  if (pieces.length === 0) return;
  const newest = (await place.list().catch(failedAt(from)))
    .filter(({ isVerified, series }) => isVerified && (isFolder || series === named?.series))
    .sort((a, b) => a.at - b.at)
    .at(-1);
  if (newest === undefined || (!isFolder && newest.name !== named?.name)) return;
  const own = pieces.filter(({ backup }) => backup === newest.name).sort(byProgress);
  // A backup by hand has no chain, and neither has one whose member crashed just after saving it.
  const isOfSameCluster = (piece: NamedPiece): boolean =>
    seriesOf(piece) === (newest.series ?? seriesOf(piece));
  const later =
    own.length > 0
      ? own
      : pieces.filter((piece) => isOfSameCluster(piece) && piece.time > newest.at).sort(byProgress);
  const last = later.findLast(({ after, slot }) => slot > after);
  if (last === undefined) return;
  throw new BadBackup(
    `restoring ${place.placeOf(newest.name)} would lose the writes up to ${timeText(last.time)}, which are archived beside it: ` +
      `use synod snapshot rewind to get the latest state, and restore that. To go without them, restore a copy of the backup from another place`,
  );
}

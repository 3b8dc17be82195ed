// Tells which cluster a backup is from, so that one by hand does not pass for the newest of another cluster.
import { allKnow } from "../../base/protocol-versions.js";
import { seriesOfIds } from "../../library/node/backup/names.js";
import { decodeMeta } from "../../library/replica/state/meta.js";
import { readLabel } from "./backup-file.js";

/** The series of its scheduled backups, if it has any. Undefined if the cluster is too old to keep a record of that. */
export async function seriesOfBackup(path: string): Promise<string | undefined> {
  const { clusterId, meta } = await readLabel(path);
  const roster = decodeMeta(meta)?.roster?.roster;
  if (!allKnow(roster, "backupRecord")) return undefined;
  return roster?.backups?.series ?? seriesOfIds([clusterId]);
}

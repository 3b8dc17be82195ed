// Tells which cluster a backup is from, so that one by hand does not pass for the newest of another cluster.
import { decodeMeta } from "../../library/for-products/storage.js";
import { readLabel } from "./backup-file.js";

/** The series of its scheduled backups, if it has any. Undefined if the file does not tell. */
export async function seriesOfBackup(path: string): Promise<string | undefined> {
  const { foundingSeries, meta } = await readLabel(path);
  return decodeMeta(meta)?.roster?.roster.backups?.series ?? foundingSeries;
}

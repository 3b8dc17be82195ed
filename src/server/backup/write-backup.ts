// Writes a backup file of the key-value store, which gets its name only when it is verified.
import { type Fill, writeChecked } from "../../library/for-products/files.js";
import { type Backup, checkBackup } from "./backup-file.js";

export async function writeBackup(path: string, fill: Fill): Promise<Backup> {
  return { ...(await writeChecked(path, "replace", fill, checkBackup)), path };
}

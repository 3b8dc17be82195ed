// Writes a backup file. Rule: the file gets its name only when it is complete, synced to disk and verified.
import { open, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { renameFile, syncDirectory } from "../../library/node/directory/file-names.js";
import { type Backup, checkBackup } from "./backup-file.js";

/** `fill` passes the content to `write`, piece by piece. */
export async function writeBackup(
  path: string,
  fill: (write: (piece: Uint8Array) => Promise<void>) => Promise<void>,
  check: (path: string) => Promise<Backup> = checkBackup,
): Promise<Backup> {
  const part = `${path}.part`;
  const file = await open(part, "w", 0o600);
  let backup: Backup;
  try {
    try {
      await fill((piece) => file.writeFile(piece));
      await file.sync();
    } finally {
      await file.close();
    }
    backup = await check(part);
    await renameFile(part, path);
  } catch (error) {
    await rm(part, { force: true });
    throw error;
  }
  await syncDirectory(dirname(path));
  return { ...backup, path };
}

// Deletes the chains whose backups have expired. Rule: only pieces that are named after a backup of this cluster go.

import type { Destination } from "../destination.js";
import type { NamedBackup } from "../names.js";
import { parseBackupName } from "../names.js";
import type { Owned } from "../ownership.js";
import { oldestFirst, owns } from "../ownership.js";
import { pieceOfFile } from "./piece-store.js";

/** In a folder, each listing passes over all names. But one listing of all expired chains might not fit in memory. */
const CHAINS_PER_LISTING = 64;

/** A member may add a piece just after its backup was deleted, so this looks at every chain each time. */
export async function deleteOrphanedPieces(from: Destination, owned: Owned, now: number): Promise<void> {
  // The pieces are listed first: a backup exists before its pieces do, so a new one cannot seem to be gone.
  const heads = await from.pieces.heads();
  if (heads.length === 0) return;
  const kept = (await from.list()).filter((backup) => backup.isVerified && owns(owned, backup));
  const expired: string[] = [];
  for (const head of heads) {
    const backup = parseBackupName(head.backup);
    if (backup === null || !owns(owned, backup) || kept.some(({ name }) => name === backup.name)) continue;
    // Somebody may have renamed a backup to protect it. Its chain then stays for as long as it would have otherwise.
    if (oldestFirst<NamedBackup>(owned, [...kept, backup], now)[0] !== backup) continue;
    expired.push(backup.name);
  }
  while (expired.length > 0) {
    const backups = expired.splice(0, CHAINS_PER_LISTING);
    for (const file of await from.pieces.list(backups))
      if (backups.includes(pieceOfFile(file)?.backup ?? "")) await from.pieces.delete(file);
  }
}

// Deletes the chains whose backups have expired. Rule: only pieces that are named after a backup of this cluster go.

import type { Destination } from "../destination.js";
import { finalNameOf } from "../local-files.js";
import type { NamedBackup } from "../names.js";
import { NAME_START, parseBackupName } from "../names.js";
import type { Owned } from "../ownership.js";
import { oldestFirst, owns } from "../ownership.js";
import { parsePieceName } from "./piece-names.js";

/** A member may add a piece just after its backup was deleted, so this looks at all of them each time. */
export async function deleteOrphanedPieces(from: Destination, owned: Owned, now: number): Promise<void> {
  // The pieces are listed first: a backup exists before its pieces do, so a new one cannot seem to be gone.
  const files = await from.pieces.list(NAME_START);
  if (files.length === 0) return;
  const kept = (await from.list()).filter((backup) => backup.isVerified && owns(owned, backup));
  for (const file of files) {
    const backup = parseBackupName(parsePieceName(finalNameOf(file) ?? file)?.backup ?? "");
    if (backup === null || !owns(owned, backup) || kept.some(({ name }) => name === backup.name)) continue;
    // Somebody may have renamed a backup to protect it. Its chain then stays for as long as it would have otherwise.
    if (oldestFirst<NamedBackup>(owned, [...kept, backup], now)[0] === backup) await from.pieces.delete(file);
  }
}

// Backups on this machine. Rule: only their owner can read them, and a file gets its name only when it is complete,
// synced to disk and verified.

import { createReadStream } from "node:fs";
import { mkdtemp, open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { renameFile, syncDirectory } from "../directory/file-names.js";
import { deletingAfter } from "./leftovers.js";

/** Passes the content to `write`, piece by piece. */
export type Fill = (write: (piece: Uint8Array) => Promise<void>) => Promise<void>;

export async function writeChecked<T>(
  path: string,
  fill: Fill,
  check: (path: string) => Promise<T>,
): Promise<T> {
  const part = `${path}.part`;
  const file = await open(part, "w", 0o600);
  const checked = await deletingAfter(part, async () => {
    try {
      await fill((piece) => file.writeFile(piece));
      await file.sync();
    } finally {
      await file.close();
    }
    const result = await check(part);
    await renameFile(part, path);
    return result;
  });
  await syncDirectory(dirname(path));
  return checked;
}

/** Unlike a stream, it opens the file only if somebody reads it. */
export async function* chunksOf(path: string, signal?: AbortSignal): AsyncGenerator<Uint8Array> {
  yield* createReadStream(path, { signal });
}

/** Calls `use` with a path in a private folder, which is deleted afterwards. */
export async function withTemporaryFile<T>(
  use: (path: string) => Promise<T>,
  prefix = "synod-backup-",
): Promise<T> {
  const folder = await mkdtemp(join(tmpdir(), prefix));
  return deletingAfter(folder, () => use(join(folder, "backup")));
}

// An SQLite file in the option `restore`, as bytes: only the state machine can read what is in it. Rule: the file is
// identified by its bytes and the option alone, because a witness has no machine.
import { createHash } from "node:crypto";
import { open, realpath } from "node:fs/promises";
import { BadBackup } from "../replica/snapshots/bad-backup.js";
import type { RestoreSource } from "../replica/startup/restoring.js";
import type { DiskFile } from "../wal/disk.js";
import { readPart } from "../wal/unreadable.js";

export const SQLITE_MAGIC = "SQLite format 3\0";
const CHUNK_BYTES = 1 << 20;

export async function isDatabase(file: DiskFile): Promise<boolean> {
  return String.fromCharCode(...(await readPart(file, 0, SQLITE_MAGIC.length))) === SQLITE_MAGIC;
}

/** Reads all of the file. `migrations`: how many it has, if the program has said so. */
export async function databaseFile(
  path: string,
  file: DiskFile,
  migrations?: number,
): Promise<RestoreSource> {
  const newHash = () => createHash("sha256").update(`${migrations ?? ""}\n`);
  const hash = newHash();
  for await (const chunk of chunksOf(file)) hash.update(chunk);
  const sum = hash.digest("hex");
  return {
    path,
    // Slot 0 would mean that there is no state.
    slot: 1,
    sum,
    database: { migrations },
    check: () => checkWhole(path),
    async *state() {
      const again = newHash();
      for await (const chunk of chunksOf(file)) {
        again.update(chunk);
        yield chunk;
      }
      if (again.digest("hex") !== sum)
        throw new BadBackup(`${path} has changed while it was read: ${copyAdvice(path)}`);
      await checkWhole(path);
    },
  };
}

async function* chunksOf(file: DiskFile): AsyncGenerator<Uint8Array> {
  const buffer = new Uint8Array(CHUNK_BYTES);
  for (let position = 0; ; position += CHUNK_BYTES) {
    const chunk = await file.read(position, CHUNK_BYTES, buffer);
    yield chunk;
    if (chunk.length < CHUNK_BYTES) return;
  }
}

/** The file alone would lack the commits in a write-ahead log, or have a part of the transaction in a journal. */
async function checkWhole(path: string): Promise<void> {
  const real = await realpath(path);
  for (const beside of [`${real}-wal`, `${real}-journal`]) {
    if (await isInUse(beside))
      throw new BadBackup(`${path} is not complete without ${beside}: ${copyAdvice(path)}`);
  }
}

/** SQLite can also end a journal by emptying it, or by overwriting its beginning with zeros. */
async function isInUse(path: string): Promise<boolean> {
  const file = await open(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT") throw error;
  });
  if (file === undefined) return false;
  try {
    return (await file.read(Buffer.alloc(1), 0, 1, 0)).buffer[0] !== 0;
  } finally {
    await file.close();
  }
}

function copyAdvice(path: string): string {
  return `stop the program that writes to it, run sqlite3 ${path} ".backup copy.db", and restore that copy`;
}

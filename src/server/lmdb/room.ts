// Reserves space for the files of a new store. Rule: this happens before lmdb opens them, because it crashes the
// process if there is no space for its lock file, which it maps, or for the first pages of data.
import { mkdir, open, rm, stat } from "node:fs/promises";
import { join } from "node:path";

/** What lmdb needs, rounded up. lmdb would use all of a longer file. */
const LOCK_BYTES = 16 << 10;
/** More than the first pages need with the largest page size. */
const DATA_BYTES = 192 << 10;

/** Also creates the directory. If there is no space, rejects with the system's error and leaves no incomplete file. */
export async function makeRoomForFiles(directory: string): Promise<void> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const lock = join(directory, "lock.mdb");
  if (await isEmpty(lock)) await writeZeros(lock, LOCK_BYTES);
  if (!(await isEmpty(join(directory, "data.mdb")))) return;
  const room = join(directory, "room");
  await writeZeros(room, DATA_BYTES);
  await rm(room);
}

async function isEmpty(path: string): Promise<boolean> {
  try {
    return (await stat(path)).size === 0;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return true;
    throw error;
  }
}

async function writeZeros(path: string, bytes: number): Promise<void> {
  try {
    const file = await open(path, "w", 0o600);
    try {
      await file.writeFile(Buffer.alloc(bytes));
      await file.sync();
    } finally {
      await file.close();
    }
  } catch (error) {
    await rm(path, { force: true });
    throw error;
  }
}

// Backups on this machine. Rules: only their owner can read them, a file gets its name only when it is complete, synced
// to disk and verified, and no two writers ever share a file.

import { createReadStream } from "node:fs";
import { link, mkdtemp, open, readdir, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import type { PlatformSignal } from "../../../base/cancel.js";
import { BadBackup } from "../../replica/snapshots/bad-backup.js";
import { exists, renameFile, syncDirectory } from "../directory/file-names.js";
import { randomHex } from "../random-hex.js";
import { deletingAfter } from "./leftovers.js";

/** Another process may still write or verify its unfinished file, unless that has not changed for so long. */
const ABANDONED_MS = 3 * 3_600_000;
/** What file systems without hard links answer. */
const NO_LINKS: readonly unknown[] = ["EPERM", "EACCES", "ENOTSUP", "ENOSYS", "EINVAL", "EISDIR", "EXDEV"];

/** Passes the content to `write`, piece by piece. */
export type Fill = (write: (piece: Uint8Array) => Promise<void>) => Promise<void>;

/** What to do with a backup that has the name already. */
export type IfTaken = "refuse" | "replace";

/** Another backup has the name, and stays as it is. */
export class NameTaken extends BadBackup {
  constructor(place: string) {
    super(`${place} exists: remove it, or choose another name`);
  }
}

export function writeChecked<T>(
  path: string,
  ifTaken: IfTaken,
  fill: Fill,
  check: (path: string) => Promise<T>,
): Promise<T> {
  return withPart(path, ifTaken, async (part) => {
    await writeSynced(part, fill);
    return check(part);
  });
}

/** For a name that follows from the content, so that a file which has it already may be replaced. */
export async function writeUnique(path: string, bytes: Uint8Array): Promise<void> {
  const part = partNameOf(path);
  await deletingAfter(part, async () => {
    await writeSynced(part, (write) => write(bytes));
    await renameFile(part, path);
  });
  await syncDirectory(dirname(path));
}

async function writeSynced(path: string, fill: Fill): Promise<void> {
  const file = await open(path, "wx", 0o600);
  try {
    await fill((piece) => file.writeFile(piece));
    await file.sync();
  } finally {
    await file.close();
  }
}

export function partNameOf(path: string): string {
  return `${path}.${randomHex(4)}.part`;
}

/** `make` creates, syncs and verifies a file beside `path`, which then gets that name. */
export async function withPart<T>(
  path: string,
  ifTaken: IfTaken,
  make: (part: string) => Promise<T>,
): Promise<T> {
  await deleteAbandonedParts(path);
  const part = partNameOf(path);
  const bornBefore = await birthOf(path);
  const made = await deletingAfter(part, async () => {
    const result = await make(part);
    await (ifTaken === "refuse" ? nameUnlessTaken(part, path) : replaceUnlessLater(part, path, bornBefore));
    return result;
  });
  await syncDirectory(dirname(path));
  return made;
}

/** The name that an unfinished file is to get; null for other files. Up to 0.4.0, they had no random digits. */
export function finalNameOf(name: string): string | null {
  return /^(.*?)(?:\.[\da-f]{8})?\.part$/.exec(name)?.[1] ?? null;
}

export async function isAbandonedPart(path: string): Promise<boolean> {
  return Date.now() - (await stat(path)).mtimeMs > ABANDONED_MS;
}

/** A job that is killed every night would otherwise fill the disk. */
async function deleteAbandonedParts(path: string): Promise<void> {
  const folder = dirname(path);
  try {
    for (const name of await readdir(folder)) {
      const part = join(folder, name);
      if (finalNameOf(name) === basename(path) && (await isAbandonedPart(part))) await rm(part);
    }
  } catch (error) {
    // Another job was faster, or this one may only add files. If the folder is unusable, writing to it says so.
    if ((error as NodeJS.ErrnoException).syscall === undefined) throw error;
  }
}

/** Unlike a rename, a link fails if the name is taken. */
async function nameUnlessTaken(part: string, path: string): Promise<void> {
  try {
    await link(part, path);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== "EEXIST" && !NO_LINKS.includes(code)) throw error;
    if (code === "EEXIST" || (await exists(path))) throw new NameTaken(path);
    await renameFile(part, path);
  }
}

/** Null if there is no such file. */
async function birthOf(path: string): Promise<number | null> {
  return (await exists(path)) ? (await stat(path)).birthtimeMs : null;
}

/** A slow job must not undo the work of the next one. A file from before the job may have the time of a wrong clock. */
async function replaceUnlessLater(part: string, path: string, bornBefore: number | null): Promise<void> {
  const born = await birthOf(path);
  if (born !== null && born !== bornBefore && born > (await stat(part)).birthtimeMs)
    throw new BadBackup(`${path} stays as it is, because a save that began later has written it meanwhile`);
  await renameFile(part, path);
}

/** Unlike a stream, it opens the file only if somebody reads it. */
export async function* chunksOf(path: string, signal?: PlatformSignal): AsyncGenerator<Uint8Array> {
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

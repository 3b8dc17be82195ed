// Creates directories and syncs them. Rule: before a directory is used, its name and those of all directories above it
// are on disk. If a power failure removed one of them, all promises and acknowledged data would be gone, and the next
// start would create a new, empty replica with an old id.
import { lstat, mkdir, realpath, stat } from "node:fs/promises";
import { dirname, join, relative, resolve, sep } from "node:path";
import { isNoSpace } from "../../../base/no-space.js";
import { DataDirectoryError } from "../../wal/data-directory-error.js";
import { syncDirectory } from "./file-names.js";

/**
 * Creates the directory and missing ones above it. When it resolves, all their names are durable. If that is
 * impossible, rejects with `DataDirectoryError` before anything is created; otherwise it may reject with the error of
 * `mkdir`.
 */
export async function makeDirectory(path: string): Promise<void> {
  const full = resolve(path);
  const there = await deepestThere(full);
  // This directory will contain the first new name. If it cannot be synced, the next start would trust an unsafe
  // directory.
  if (there !== full) await syncFor(full, there, false);
  await mkdir(full, { recursive: true, mode: 0o700 }).catch(async (error) => {
    // With `recursive`, Node.js reports a read-only or full file system as ENOENT.
    if (there !== full) await mkdir(join(there, relative(there, full).split(sep)[0]!), { mode: 0o700 });
    throw error;
  });
  // With a link, both the link's own path and the path that it leads to must survive.
  for (const way of new Set([full, await realpath(full)])) await syncWay(way);
}

/**
 * Syncs all directories above `way`, even if they existed, because whoever created them may have died before syncing,
 * and syncing again is cheap. Stops at the mount point of the file system.
 */
async function syncWay(way: string): Promise<void> {
  for (let at = way, above = dirname(at); above !== at; at = above, above = dirname(at)) {
    if ((await lstat(at)).dev !== (await stat(above)).dev) return;
    await syncFor(way, above, true);
  }
}

/** `isOthers`: if this process may not read the directory, whoever created the names in it is responsible for them. */
async function syncFor(path: string, above: string, isOthers: boolean): Promise<void> {
  try {
    await syncDirectory(above);
  } catch (error) {
    if (isNoSpace(error)) throw error;
    if (isOthers && isNotAllowed(error)) return;
    // The root directory of macOS is read-only, so nothing in it can be lost.
    if (process.platform === "darwin" && above === sep && (error as NodeJS.ErrnoException).code === "EROFS")
      return;
    const advice = isNotAllowed(error)
      ? `give this process read permission for it, or create ${path} yourself`
      : "use another file system";
    throw new DataDirectoryError(
      `cannot sync ${above} (${(error as NodeJS.ErrnoException).code}), so a power failure could delete ${path} and all ` +
        `its data: ${advice}`,
      { cause: error },
    );
  }
}

/** Returns the directory itself, or the closest existing one above it. */
async function deepestThere(path: string): Promise<string> {
  for (let at = path; ; at = dirname(at)) {
    try {
      await stat(at);
      return at;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT" || dirname(at) === at) throw error;
    }
  }
}

function isNotAllowed(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === "EACCES" || code === "EPERM";
}

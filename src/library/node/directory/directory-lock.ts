// Locks a data directory, and says who has it or why it cannot be used. A file in it names the process for users; the
// lock itself is in `system-lock.ts`.

import { existsSync } from "node:fs";
import { readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { isNoSpace } from "../../../base/no-space.js";
import { Closed } from "../../replica/calls/errors.js";
import { DataDirectoryError, LOCK_NAME } from "../../wal/identity.js";
import { isClusterWorker } from "../cluster-mode.js";
import { causeAndWayOut } from "./file-errors.js";
import { makeDirectory } from "./make-directory.js";
import { type DirectoryLock, type Holder, takeSystemLock } from "./system-lock.js";

export { type DirectoryLock, LOCK_NAME };

/**
 * The directories of this thread: if it runs two replicas, its own process id would not help the user. Their locks are
 * kept here, because the garbage collector would close their files.
 */
const heldHere = new Map<string, DirectoryLock | null>();

/**
 * Called while another process or thread has the directory, with a sentence that says so. Resolves with whether to try
 * again, or rejects with `Closed`.
 */
export type LockWait = (inUse: string, isOwnProcess?: boolean) => Promise<boolean>;

const FOR_THREADS =
  "only one thread can have it open, so let the others send their work to that thread, by messages or through a port, or give each replica its own data directory";
const OPEN_FILES = "/proc/self/fd";

const NO_WAIT: LockWait = async () => false;

/**
 * Creates the directory with `makeDirectory` and locks it. Rejects with `DataDirectoryError` if it is in use or cannot
 * be used.
 */
export async function lockDirectory(path: string, wait: LockWait = NO_WAIT): Promise<DirectoryLock> {
  const file = join(path, LOCK_NAME);
  let lock: DirectoryLock | undefined;
  try {
    await makeDirectory(path);
    lock = await take(path, adviceIfInUse(), wait);
    // Only informs users, so a full disk is no reason to fail.
    await writeFile(file, `${process.pid}\n`, { mode: 0o600 }).catch((error) => {
      if (!isNoSpace(error)) throw error;
    });
  } catch (error) {
    await lock?.release();
    throw await refusal(path, true, error as NodeJS.ErrnoException);
  }
  return {
    async release() {
      // Removed first, because after the release the file may belong to another process.
      await rm(file, { force: true });
      await lock.release();
    },
  };
}

/** If each worker simply got another directory, each would silently have data of its own. */
function adviceIfInUse(): string {
  return isClusterWorker()
    ? "workers of node:cluster cannot share it, so give each its own id, address and directory in one cluster, or let them call a server"
    : "stop that process, or use another data directory";
}

/** Like `lockDirectory`, but only for reading: the directory must exist, and nothing in it changes. */
export function lockForReading(path: string): Promise<DirectoryLock> {
  return take(path, "stop that process first", NO_WAIT).catch(async (error) => {
    throw await refusal(path, false, error);
  });
}

async function take(path: string, advice: string, wait: LockWait): Promise<DirectoryLock> {
  await readdir(path);
  const { dev, ino } = await stat(path, { bigint: true });
  const id = `${dev}:${ino}`;
  if (heldHere.has(id)) {
    const way = "close it, or give each replica its own data directory";
    throw new DataDirectoryError(`${path} is in use by another replica in this process: ${way}`);
  }
  heldHere.set(id, null);
  try {
    for (;;) {
      const lock = await takeSystemLock(path, id);
      if (typeof lock !== "string") {
        heldHere.set(id, lock);
        return { release: () => lock.release().finally(() => heldHere.delete(id)) };
      }
      const pid = lock === "near" ? await pidIn(path) : null;
      const isOwnProcess = pid === process.pid && (await mayHaveOpen(id));
      const inUse = `${path} is in use by ${isOwnProcess ? "another thread of this process" : nameOf(lock, pid)}`;
      if (!(await wait(inUse, isOwnProcess)))
        throw new DataDirectoryError(`${inUse}: ${isOwnProcess ? FOR_THREADS : advice}`);
    }
  } catch (error) {
    heldHere.delete(id);
    throw error;
  }
}

function nameOf(holder: Holder, pid: number | null): string {
  if (holder === "far") return "a process in another container, or on another machine that shares the disk";
  return pid === null ? "another process" : `process ${pid}`;
}

async function pidIn(path: string): Promise<number | null> {
  const text = await readFile(join(path, LOCK_NAME), "latin1").catch(() => "");
  return /^\d+$/.test(text.trim()) ? Number(text) : null;
}

/** Containers that share a network can have the same process id. On Linux, the holder keeps the directory open. */
async function mayHaveOpen(id: string): Promise<boolean> {
  if (!existsSync(OPEN_FILES)) return true;
  const names = await readdir(OPEN_FILES);
  // Some have been closed since the listing.
  const files = await Promise.allSettled(names.map((name) => stat(join(OPEN_FILES, name), { bigint: true })));
  return files.some((file) => file.status === "fulfilled" && `${file.value.dev}:${file.value.ino}` === id);
}

async function refusal(path: string, isOwn: boolean, error: NodeJS.ErrnoException): Promise<Error> {
  if (error instanceof DataDirectoryError || error instanceof Closed) return error;
  const { code } = error;
  if (code === "ENOENT" && !isOwn) {
    return new DataDirectoryError(`${path} does not exist; specify an existing data directory`, {
      cause: error,
    });
  }
  if (isNoSpace(error)) {
    return new DataDirectoryError(`not enough disk space for ${path} (${code}): free some and start again`, {
      cause: error,
    });
  }
  const isFile = (await stat(path).catch(() => null))?.isDirectory() === false;
  if (isFile || code === "ENOTDIR") {
    return new DataDirectoryError(`${path} is a file or inside one: use a directory`, { cause: error });
  }
  return new DataDirectoryError(
    `${path} cannot be used as a data directory (${code}): ${causeAndWayOut(error, path, isOwn)}`,
    { cause: error },
  );
}

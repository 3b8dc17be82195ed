// Locks a data directory. The lock is an abstract Unix socket named after the directory's device and inode, which the
// kernel releases however the process ends. Other containers do not see these sockets, so the directory is also locked
// with flock. A file in it names the process for users.
import { spawn } from "node:child_process";
import { type FileHandle, open, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { createServer, type Server } from "node:net";
import { join } from "node:path";
import { isNoSpace } from "../../../base/no-space.js";
import { DataDirectoryError, LOCK_NAME } from "../../wal/identity.js";
import { causeAndWayOut } from "./file-errors.js";
import { makeDirectory } from "./make-directory.js";

export { LOCK_NAME };

/** Sockets held by this process. If one process runs two replicas, its own process id would not help the user. */
const heldHere = new Set<string>();

export interface DirectoryLock {
  release(): Promise<void>;
}

/**
 * Creates the directory with `makeDirectory` and locks it. Rejects with `DataDirectoryError` if it is in use or cannot
 * be used.
 */
export async function lockDirectory(path: string): Promise<DirectoryLock> {
  const file = join(path, LOCK_NAME);
  const advice = "stop that process, or use another data directory";
  const lock = await locked(path, advice, true, async (take) => {
    await makeDirectory(path);
    await take();
    // Only informs users, so a full disk is no reason to fail.
    await writeFile(file, `${process.pid}\n`, { mode: 0o600 }).catch((error) => {
      if (!isNoSpace(error)) throw error;
    });
  });
  return {
    async release() {
      // Removed first, because after the release the file may belong to another process.
      await rm(file, { force: true });
      await lock.release();
    },
  };
}

/** Like `lockDirectory`, but only for reading: the directory must exist, and nothing in it changes. */
export async function lockForReading(path: string): Promise<DirectoryLock> {
  const advice = "stop that process first";
  return locked(path, advice, false, (take) => take());
}

async function locked(
  path: string,
  advice: string,
  isOwn: boolean,
  use: (take: () => Promise<void>) => Promise<void>,
): Promise<DirectoryLock> {
  const server = createServer((socket) => socket.destroy());
  let directory: FileHandle | undefined;
  let name = "";
  const release = async () => {
    await directory?.close();
    if (server.listening) await close(server);
    heldHere.delete(name);
  };
  try {
    await use(async () => {
      await readdir(path);
      const { dev, ino } = await stat(path, { bigint: true });
      const wanted = `\0synod:${dev}:${ino}`;
      if (heldHere.has(wanted)) {
        const way = "close it, or give each replica its own data directory";
        throw new DataDirectoryError(`${path} is in use by another replica in this process: ${way}`);
      }
      name = wanted;
      heldHere.add(name);
      await listen(server, name);
      server.unref();
      directory = await open(path, "r");
      if (await isLockedElsewhere(directory)) throw new DataDirectoryError(elsewhere(path, advice));
    });
    return { release };
  } catch (error) {
    await release();
    throw error instanceof DataDirectoryError
      ? error
      : await refusal(path, advice, isOwn, error as NodeJS.ErrnoException);
  }
}

function elsewhere(path: string, advice: string): string {
  return `${path} is in use by a process in another container, or on another machine that shares the disk: ${advice}`;
}

/**
 * Calls flock(2), which Node.js does not provide, through the command `flock`. The lock belongs to the open file, so it
 * outlives the command. Without the command, or if the file system does not support locks, other containers are not
 * detected.
 */
function isLockedElsewhere({ fd }: FileHandle): Promise<boolean> {
  const child = spawn("flock", ["-n", "3"], { stdio: ["ignore", "ignore", "pipe", fd] });
  let hasComplained = false;
  return new Promise((resolve) => {
    child.stderr!.on("data", () => {
      hasComplained = true;
    });
    child.once("error", () => resolve(false));
    // BusyBox returns status 1 for every error, but prints nothing if another process holds the lock.
    child.once("close", (code) => resolve(code === 1 && !hasComplained));
  });
}

async function refusal(
  path: string,
  advice: string,
  isOwn: boolean,
  error: NodeJS.ErrnoException,
): Promise<DataDirectoryError> {
  if (error.code === "EADDRINUSE") {
    return new DataDirectoryError(`${path} is in use by ${await holder(path)}: ${advice}`);
  }
  const { code } = error;
  if (code === "ENOENT" && !isOwn) {
    return new DataDirectoryError(`${path} does not exist; specify the member's --data-dir`, {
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

function close(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve());
  });
}

function listen(server: Server, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    server.listen({ path, exclusive: true }, () => {
      server.off("error", reject);
      resolve();
    });
  });
}

async function holder(path: string): Promise<string> {
  const text = await readFile(join(path, LOCK_NAME), "latin1").catch(() => "");
  return /^\d+$/.test(text.trim()) ? `process ${text.trim()}` : "another process";
}

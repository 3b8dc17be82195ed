// Takes the lock on a directory that each operating system offers to Node.js. Rule: the system releases it however the
// process ends, and nothing in the directory changes.
import { spawn } from "node:child_process";
import { constants } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { constants as system } from "node:os";
import { lacksDescriptors } from "../../../base/no-descriptors.js";
import { DataDirectoryError } from "../../wal/data-directory-error.js";

/** Makes `open` call flock(2) on macOS and the BSDs. Node.js passes it on, but has no name for it. */
const O_EXLOCK = 0x20;
const WITHOUT_LOCK = "or, in the library, use a storage of your own";

export interface DirectoryLock {
  release(): Promise<void>;
}

/** Who has the lock: a process that this one can see, or one in another container or on another machine. */
export type Holder = "near" | "far";

/** `id` is the directory's device and inode, which are the same under every path to it. */
export async function takeSystemLock(path: string, id: string): Promise<DirectoryLock | Holder> {
  switch (process.platform) {
    case "linux":
    case "android":
      return lockOnLinux(path, id);
    case "win32":
      return lockOnWindows(`\\\\.\\pipe\\synod:${id}`);
    case "darwin":
    case "freebsd":
    case "netbsd":
    case "openbsd":
      return openLocked(path);
    default:
      throw new DataDirectoryError(
        `${path} cannot be locked on ${process.platform}: use Linux, macOS or Windows, ${WITHOUT_LOCK}`,
      );
  }
}

/**
 * An abstract Unix socket, whose name must stay that of earlier releases. Other containers do not see these sockets,
 * so the directory is also locked with flock.
 */
async function lockOnLinux(path: string, id: string): Promise<DirectoryLock | Holder> {
  const socket = await listenAlone(`\0synod:${id}`);
  if (typeof socket === "string") return socket;
  let directory: FileHandle | undefined;
  const release = async () => {
    await directory?.close();
    await socket.release();
  };
  try {
    directory = await open(path, "r");
    if (!(await isLockedElsewhere(directory))) return { release };
  } catch (error) {
    await release();
    throw error;
  }
  await release();
  return "far";
}

/** Windows refuses a second pipe of the same name. Wine 8 does not, so the pipe is tried first. */
async function lockOnWindows(pipe: string): Promise<DirectoryLock | Holder> {
  const isThere = await new Promise<boolean>((resolve) => {
    const probe = connect({ path: pipe }, () => {
      probe.destroy();
      resolve(true);
    });
    probe.on("error", () => resolve(false));
  });
  return isThere ? "near" : listenAlone(pipe);
}

/** Only one process can listen at a socket or a named pipe. */
function listenAlone(name: string): Promise<DirectoryLock | Holder> {
  const server = createServer((socket) => socket.destroy());
  const release = () => new Promise<void>((resolve) => server.close(() => resolve()));
  return new Promise((resolve, reject) => {
    server.on("error", (error: NodeJS.ErrnoException) =>
      error.code === "EADDRINUSE" ? resolve("near") : reject(error),
    );
    // Without `exclusive`, the workers of `node:cluster` would share it.
    server.listen({ path: name, exclusive: true }, () => {
      server.unref();
      resolve({ release });
    });
  });
}

/**
 * Calls flock(2), which Node.js does not provide, through the command `flock`. The lock belongs to the open file, so it
 * outlives the command. Without the command, or if the file system does not support locks, other containers are not
 * detected.
 */
function isLockedElsewhere({ fd }: FileHandle): Promise<boolean> {
  const child = spawn("flock", ["-n", "3"], { stdio: ["ignore", "ignore", "pipe", fd] });
  let hasComplained = false;
  return new Promise((resolve, reject) => {
    // Without a descriptor for the pipe, the child has no stream.
    child.stderr?.on("data", () => {
      hasComplained = true;
    });
    child.once("error", (error) => (lacksDescriptors(error) ? reject(error) : resolve(false)));
    // BusyBox returns status 1 for every error, but prints nothing if another process holds the lock.
    child.once("close", (code) => resolve(code === 1 && !hasComplained));
  });
}

async function openLocked(path: string): Promise<DirectoryLock | Holder> {
  try {
    const directory = await open(path, constants.O_RDONLY | constants.O_NONBLOCK | O_EXLOCK);
    return { release: () => directory.close() };
  } catch (error) {
    const { code, errno } = error as NodeJS.ErrnoException;
    if (code === "EAGAIN") return "near";
    // On macOS these are two numbers, and Node.js has a code for only one.
    if (code !== "ENOTSUP" && errno !== -system.errno.EOPNOTSUPP) throw error;
    throw new DataDirectoryError(
      `the file system of ${path} has no locks: use a local disk, ${WITHOUT_LOCK}`,
      {
        cause: error,
      },
    );
  }
}

// The disk of the pages on Node.js.
import { randomUUID } from "node:crypto";
import { close, closeSync, constants, openSync, readSync, rmSync, statfsSync, writeSync } from "node:fs";
import { mkdir, open, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { messageOf } from "../../../base/thrown.js";
import { renameFile, syncDirectory } from "../../../library/for-products/files.js";
import type { StatePlace } from "../../../library/for-products/machines.js";
import { nextTurn } from "../../../runtime/timers.js";
import type { PageDisk, ReadableFile, ScratchDisk, StoredFile, TemporaryFile } from "./disk.js";

export const PAGES_NAME = "database";

/** Where the pages of a data directory are. */
export function pagesFolder(dataDir: string): string {
  return join(dataDir, PAGES_NAME);
}

/** For any thread. `folder` must exist by the time that something spills. */
export function nodeScratchDisk(folder: string, closesLater = false): ScratchDisk {
  return { openTemporary: () => openTemporary(join(folder, `scratch-${randomUUID()}`), closesLater) };
}

export async function openNodeDisk({ dataDir, mustSync }: Omit<StatePlace, "tell">): Promise<PageDisk> {
  const folder = pagesFolder(dataDir);
  await mkdir(folder, { recursive: true, mode: 0o700 });
  if (mustSync) await syncDirectory(dataDir);
  return {
    ...nodeScratchDisk(folder, true),
    list: () => readdir(folder),
    open: (name) => openStored(join(folder, name), mustSync),
    rename: (from, to) => renameFile(join(folder, from), join(folder, to)),
    remove: (name) => rm(join(folder, name), { force: true }),
    async syncDirectory() {
      if (mustSync) await syncDirectory(folder).catch((cause) => failSync(folder, cause));
    },
    freeBytes() {
      const { bavail, blocks, bsize } = statfsSync(folder);
      // Some network file systems report no size.
      return blocks === 0 ? Number.MAX_SAFE_INTEGER : bavail * bsize;
    },
    pause: () => nextTurn(),
  };
}

export function readableFile(path: string, descriptor: number): ReadableFile {
  return {
    path,
    read(position, into) {
      let done = 0;
      while (done < into.length) {
        const count = readSync(descriptor, into, done, into.length - done, position + done);
        if (count === 0) break;
        done += count;
      }
      return done;
    },
  };
}

function openTemporary(path: string, closesLater: boolean): TemporaryFile {
  const descriptor = openSync(path, "wx+", 0o600);
  // Node.js closes the files of a worker that is terminated, so a file without a name leaves nothing behind.
  rmSync(path, { force: true });
  // The end of an SQL worker would cancel a close that is still queued.
  if (!closesLater) return writableFile(path, descriptor);
  // Closing frees its blocks, which can take long. An error could only be about bytes that nobody needs any more.
  return { ...writableFile(path, descriptor), close: () => close(descriptor, () => {}) };
}

export function writableFile(path: string, descriptor: number): TemporaryFile {
  return {
    ...readableFile(path, descriptor),
    write(position, bytes) {
      for (let done = 0; done < bytes.length;)
        done += writeSync(descriptor, bytes, done, bytes.length - done, position + done);
    },
    close: () => closeSync(descriptor),
  };
}

async function openStored(path: string, mustSync: boolean): Promise<StoredFile> {
  const handle = await open(path, constants.O_RDWR | constants.O_CREAT, 0o600);
  return {
    ...readableFile(path, handle.fd),
    size: async () => (await handle.stat()).size,
    async write(position, bytes) {
      for (let done = 0; done < bytes.length;)
        done += (await handle.write(bytes, done, bytes.length - done, position + done)).bytesWritten;
    },
    truncate: (size) => handle.truncate(size),
    async sync() {
      if (mustSync) await handle.datasync().catch((cause) => failSync(path, cause));
    },
    close: () => handle.close(),
  };
}

function failSync(path: string, cause: unknown): never {
  throw new Error(`cannot sync ${path}: ${messageOf(cause)}`, { cause });
}

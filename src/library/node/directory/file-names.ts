// Renames and removes files, and makes that durable, on every operating system. Only Windows needs more than one call.

import { closeSync, constants, fsyncSync, openSync } from "node:fs";
import { type FileHandle, open, rename, stat, unlink } from "node:fs/promises";
import { sleep } from "../../../runtime/timers.js";

/** What Windows answers while a file is open elsewhere, and also if permission is missing. */
const IN_USE: readonly unknown[] = ["EPERM", "EACCES", "EBUSY"];
/** The pauses between the attempts double up to this, so all of them take about 2.5 s. */
const LONGEST_PAUSE_MS = 1_280;
/** What Windows answers if this user may not write to the directory, or if its file system cannot flush one. */
const NOT_FLUSHED: readonly unknown[] = [...IN_USE, "EISDIR", "EINVAL", "ENOTSUP", "EROFS"];

const codeOf = (error: unknown): unknown => (error as NodeJS.ErrnoException).code;

export function renameFile(from: string, to: string): Promise<void> {
  return onceFree(() => rename(from, to));
}

export function removeFile(path: string): Promise<void> {
  return onceFree(() => unlink(path));
}

/** Virus scanners and indexers open new files for a moment. An attempt that they prevent has changed nothing. */
async function onceFree(change: () => Promise<void>): Promise<void> {
  for (let ms = 10; ; ms *= 2) {
    try {
      return await change();
    } catch (error) {
      if (process.platform !== "win32" || !IN_USE.includes(codeOf(error)) || ms > LONGEST_PAUSE_MS)
        throw error;
    }
    await sleep(ms);
  }
}

/**
 * Makes the names in the directory durable. Windows flushes only what is open for writing, and does not promise to do
 * so for directories. Where it refuses, nothing else can be done, and the names rely on the file system's journal.
 */
export async function syncDirectory(
  path: string,
  openDirectory: (path: string, flags: number) => Promise<Pick<FileHandle, "sync" | "close">> = open,
): Promise<void> {
  try {
    const directory = await openDirectory(path, flagsToFlush());
    try {
      await directory.sync();
    } finally {
      await directory.close();
    }
  } catch (error) {
    if (!isRefusedByWindows(error)) throw error;
  }
}

/** The same, for callers that cannot wait. */
export function syncDirectoryNow(path: string): void {
  try {
    const directory = openSync(path, flagsToFlush());
    try {
      fsyncSync(directory);
    } finally {
      closeSync(directory);
    }
  } catch (error) {
    if (!isRefusedByWindows(error)) throw error;
  }
}

function flagsToFlush(): number {
  return process.platform === "win32" ? constants.O_RDWR : constants.O_RDONLY | constants.O_DIRECTORY;
}

function isRefusedByWindows(error: unknown): boolean {
  return process.platform === "win32" && NOT_FLUSHED.includes(codeOf(error));
}

/** Rejects if that cannot be told, as without permission. */
export async function exists(path: string): Promise<boolean> {
  try {
    await stat(path);
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "ENOTDIR") return false;
    throw error;
  }
}

// The shared memory and the saved file of a state, as a thread opens them to read by itself.
import { closeSync, openSync } from "node:fs";
import type { ReadableFile } from "../files/disk.js";
import { readableFile } from "../files/node-disk.js";
import type { SharedFile } from "./link.js";
import type { TableMemory } from "./shared-table.js";

export interface AttachedFile {
  readonly memory: TableMemory;
  /** It is null for a database in memory. */
  readonly file: ReadableFile | null;
  close(): void;
}

/** Returns null if the file has just been replaced or set aside, or if the process has no descriptor left for it. */
export function attachFile({ path, memory }: SharedFile, isOnDisk: boolean): AttachedFile | null {
  if (!isOnDisk) return { memory, file: null, close() {} };
  try {
    const descriptor = openSync(path, "r");
    return { memory, file: readableFile(path, descriptor), close: () => closeSync(descriptor) };
  } catch (error) {
    if (["ENOENT", "EMFILE", "ENFILE"].includes((error as NodeJS.ErrnoException).code ?? "")) return null;
    throw error;
  }
}

// How lmdb is opened: values are bytes, and after a crash only flushed data counts.
import { type Database, open } from "lmdb";
import { openingLmdb } from "./exit.js";
import { type NativeEnvironment, WriteThreads } from "./threads.js";
import type { ValueCopies } from "./values.js";

/** For tests. The build bundles lmdb, and a second copy of it would take the native part's buffers from this one. */
export const openLmdb: typeof open = open;

export function openDatabase(
  directory: string,
  values: ValueCopies,
  mapSize: number,
): Database<Uint8Array, Uint8Array> {
  const options = {
    path: directory,
    noSubdir: false,
    encoding: "binary",
    encoder: values,
    keyEncoding: "binary",
    compression: false,
    mapSize,
    // On Windows, lmdb writes through to the disk instead.
    overlappingSync: process.platform !== "win32",
    noMemInit: true,
    safeRestore: true,
  } as const;
  return openingLmdb(() => open<Uint8Array, Uint8Array>(options));
}

/** For a database that has just been opened. */
export function threadsOf(database: Database<Uint8Array, Uint8Array>): WriteThreads {
  return new WriteThreads((database as unknown as { readonly env: NativeEnvironment }).env);
}

/** lmdb's page statistics, which its typings lack. */
export interface LmdbStats {
  readonly pageSize: number;
  readonly entryCount: number;
  readonly treeBranchPageCount: number;
  readonly treeLeafPageCount: number;
  readonly overflowPages: number;
  readonly lastPageNumber: number;
  readonly mapSize: number;
}

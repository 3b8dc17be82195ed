// How lmdb is opened: values are bytes, the map has a fixed size, and after a crash only flushed data counts.
import { type Database, open } from "lmdb";
import { damaged, isOfDamage } from "./errors.js";
import { openingLmdb } from "./exit.js";
import { MAP_BYTES } from "./file.js";
import { type NativeEnvironment, WriteThreads } from "./threads.js";
import type { ValueCopies } from "./values.js";

export function openDatabase(directory: string, values: ValueCopies): Database<Uint8Array, Uint8Array> {
  const options = {
    path: directory,
    noSubdir: false,
    encoding: "binary",
    encoder: values,
    keyEncoding: "binary",
    compression: false,
    mapSize: MAP_BYTES,
    overlappingSync: true,
    noMemInit: true,
    safeRestore: true,
  } as const;
  try {
    return openingLmdb(() => open<Uint8Array, Uint8Array>(options));
  } catch (error) {
    throw isOfDamage(error) ? damaged(error) : error;
  }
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
}

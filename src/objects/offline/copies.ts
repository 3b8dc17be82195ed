// Finds the objects in the data directory of a stopped node, and reads a database without changing it.
import { constants } from "node:fs";
import { copyFile, mkdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { noSpace } from "../../base/no-space.js";
import { messageOf } from "../../base/thrown.js";
import { MachineMismatch, StateCorrupt } from "../../library/for-products/errors.js";
import { withTemporaryFile } from "../../library/for-products/files.js";
import { stateIn } from "../../library/for-products/machines.js";
import { DatabaseFolder } from "../../sqlite/shared/files/database-folder.js";
import { localErrorOf, type SqliteDriver } from "../../sqlite/shared/native/driver.js";
import { type Head, OBJECTS_NAME } from "../machine/saved-objects.js";
import { type CopyFolder, copiesIn, NODE_FOLDERS, SHARDS_NAME } from "../shards/host/copy-folders.js";
import { ObjectDatabase } from "../store/database.js";

/** Null for the directory of anything else, and for that of a node that has never had a copy. */
export async function formOf(dataDir: string): Promise<"shards" | "one shard" | null> {
  const names = await NODE_FOLDERS.list(dataDir);
  if (names.includes(SHARDS_NAME)) return "shards";
  return names.includes(OBJECTS_NAME) ? "one shard" : null;
}

/** By shard. */
export async function copyFoldersOf(dataDir: string): Promise<CopyFolder[]> {
  const found = await copiesIn(NODE_FOLDERS, dataDir);
  return found.filter(({ isRemoved }) => !isRemoved).sort((a, b) => a.shard - b.shard || a.id - b.id);
}

/** Calls `use` with a temporary data directory that has a copy of the database. SQLite writes even when it reads. */
export function withDatabaseCopy<T>(folder: string, use: (dataDir: string) => Promise<T>): Promise<T> {
  return withTemporaryFile(async (scratch) => {
    await mkdir(join(scratch, OBJECTS_NAME), { recursive: true });
    for (const name of await NODE_FOLDERS.list(join(folder, OBJECTS_NAME))) {
      if (!name.startsWith("state-")) continue;
      const path = join(OBJECTS_NAME, name);
      await copyFile(join(folder, path), join(scratch, path), constants.COPYFILE_FICLONE);
    }
    return use(scratch);
  });
}

/** The file of the database in a directory of `withDatabaseCopy`. */
export async function databaseIn(dataDir: string): Promise<string> {
  return (await DatabaseFolder.open(dataDir, OBJECTS_NAME, false)).current;
}

export type SavedState =
  /** `head` is null if nothing was ever committed. */
  | { readonly kind: "intact"; readonly head: Head | null; readonly bytes: number }
  | { readonly kind: "unusable"; readonly reason: string };

/** The last commit of the replica in `folder`. With `isDeep`, every record is checked. */
export function readSavedState(folder: string, driver: SqliteDriver, isDeep: boolean): Promise<SavedState> {
  return withDatabaseCopy(folder, async (scratch) => {
    const path = await databaseIn(scratch);
    try {
      return { kind: "intact", head: readHead(driver, path, isDeep), bytes: (await stat(path)).size };
    } catch (error) {
      const cause = error instanceof StateCorrupt ? error.cause : error;
      if (localErrorOf(cause) === "full") throw noSpace(`no space left for ${path}`, cause);
      const what = cause instanceof MachineMismatch ? "damaged, or of a later release of Synod" : "damaged";
      return { kind: "unusable", reason: `it is ${what} (${messageOf(cause).replaceAll(path, "the file")})` };
    }
  });
}

function readHead(driver: SqliteDriver, path: string, isDeep: boolean): Head | null {
  const database = new ObjectDatabase(driver, path, false);
  try {
    if (isDeep) database.scrub(() => false);
    const record = database.head();
    return record === null ? null : (stateIn(record) as Head);
  } finally {
    database.close();
  }
}

// Finds the objects in the data directory of a stopped node.
import { stateIn } from "../../library/for-products/machines.js";
import type { StoredDatabase } from "../../sqlite/shared/offline.js";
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

export const STORED_OBJECTS: StoredDatabase<Head> = {
  folder: OBJECTS_NAME,
  kind: "objects",
  async readHead(driver, path, isDeep) {
    const database = new ObjectDatabase(driver, path, false);
    try {
      if (isDeep) database.scrub(() => false);
      const record = database.head();
      return record === null ? null : (stateIn(record) as Head);
    } finally {
      database.close();
    }
  },
};

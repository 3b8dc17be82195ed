// A node with one shard keeps its objects in `objects/`, and one with several in `shards/`. Neither reads the other's.

import { join } from "node:path";
import { DataDirectoryError } from "../../library/for-products/errors.js";
import type { Platform } from "../../library/for-products/replicas.js";
import { GENESIS_NAME, IDENTITY_NAME } from "../../library/for-products/storage.js";
import { PARTS } from "./host/copy-backups.js";
import { type Folders, SHARDS_NAME } from "./host/copy-folders.js";

const OBJECTS_NAME = "objects";

/**
 * A platform that refuses `dataDir`, before anything in it is changed, if it has the other form. What a first start
 * with the wrong option has left there is removed instead, because that node has never been part of a cluster.
 */
export function refusingOtherForm(
  platform: Platform,
  folders: Folders,
  dataDir: string,
  isSharded: boolean,
): Platform {
  return {
    ...platform,
    storage: (options) => async (prepare, wait) => {
      const open = platform.storage(options);
      if (options.dataDir !== dataDir) return open(prepare, wait);
      // This comes before a restore, which would write an identity. If the folder cannot be read, `open` says why.
      const [listing] = await Promise.allSettled([folders.list(dataDir)]);
      if (listing.status === "fulfilled") checkForm(dataDir, listing.value, isSharded);
      return open(async (...found) => {
        const names = await folders.list(dataDir);
        checkForm(dataDir, names, isSharded);
        const prepared = await prepare(...found);
        const leftover = isSharded ? OBJECTS_NAME : PARTS;
        if (names.includes(leftover) && isUnused(names)) await folders.remove(join(dataDir, leftover));
        return prepared;
      }, wait);
    },
  };
}

/** Whether a node has started there, but has not met the others. Without a genesis, it has executed nothing (G1). */
function isUnused(names: readonly string[]): boolean {
  return names.includes(IDENTITY_NAME) && !names.includes(GENESIS_NAME);
}

function checkForm(dataDir: string, names: readonly string[], isSharded: boolean): void {
  if (names.includes(SHARDS_NAME) && !names.includes(IDENTITY_NAME)) {
    throw new DataDirectoryError(
      `${dataDir} has copies of shards, but no identity: put its other files back, or use an empty directory`,
    );
  }
  const hasOtherForm = isSharded
    ? names.includes(OBJECTS_NAME) && !isUnused(names)
    : names.includes(SHARDS_NAME);
  if (!hasOtherForm) return;
  throw new DataDirectoryError(
    `${dataDir} belongs to a cluster with ${isSharded ? "one shard" : "several shards"}: correct the option shards, or restore a backup into a new cluster to change the number`,
  );
}

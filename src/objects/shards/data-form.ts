// A node with one shard keeps its objects in `objects/`, and one with several in `shards/`. Neither reads the other's.

import type { Platform } from "../../library/node/platform.js";
import { DataDirectoryError } from "../../library/wal/data-directory-error.js";
import { IDENTITY_NAME } from "../../library/wal/open-log.js";
import { type Folders, SHARDS_NAME } from "./host/copy-folders.js";

/** A platform that refuses `dataDir`, before anything in it is changed, if it has the other form. */
export function refusingOtherForm(
  platform: Platform,
  folders: Folders,
  dataDir: string,
  isSharded: boolean,
): Platform {
  const check = async (): Promise<void> => {
    const names = await folders.list(dataDir);
    if (names.includes(SHARDS_NAME) && !names.includes(IDENTITY_NAME)) {
      throw new DataDirectoryError(
        `${dataDir} has copies of shards, but no identity: put its other files back, or use an empty directory`,
      );
    }
    if (!names.includes(isSharded ? "objects" : SHARDS_NAME)) return;
    throw new DataDirectoryError(
      `${dataDir} belongs to a cluster with ${isSharded ? "one shard" : "several shards"}: correct the option shards, or restore a backup into a new cluster to change the number`,
    );
  };
  return {
    ...platform,
    storage: (options) => (prepare) =>
      platform.storage(options)(async (...found) => {
        if (options.dataDir === dataDir) await check();
        return prepare(...found);
      }),
  };
}

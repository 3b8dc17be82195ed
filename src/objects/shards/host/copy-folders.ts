// The folders of a node's copies: `shards/SHARD-ID` in its data directory, each an ordinary one of replica ID.
import { readdir, rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { NodeDisk } from "../../../library/node/directory/node-disk.js";

export const SHARDS_NAME = "shards";
const REMOVED = ".removed";

/** The simulator has another implementation. */
export interface Folders {
  /** The names in a folder; none if it does not exist. */
  list(path: string): Promise<readonly string[]>;
  /** After a crash, the folder is whole or has a name that ends in `.removed`. */
  remove(path: string): Promise<void>;
}

export const NODE_FOLDERS: Folders = {
  list: (path) =>
    readdir(path).catch((error: NodeJS.ErrnoException) => {
      if (error.code === "ENOENT") return [];
      throw error;
    }),
  async remove(path) {
    const removed = path.endsWith(REMOVED) ? path : path + REMOVED;
    await rename(path, removed);
    await NodeDisk.in(dirname(path)).syncDirectory();
    await rm(removed, { recursive: true });
  },
};

export function folderOf(dataDir: string, shard: number, id: number): string {
  return join(dataDir, SHARDS_NAME, `${shard}-${id}`);
}

/** The id of the node's copy of a shard; 0 if it has none. Finishes a removal that a crash has interrupted. */
export async function findCopy(folders: Folders, dataDir: string, shard: number): Promise<number> {
  let id = 0;
  for (const name of await folders.list(join(dataDir, SHARDS_NAME))) {
    const [, itsShard, itsId, suffix] = /^(\d+)-(\d+)(.*)$/.exec(name) ?? [];
    if (Number(itsShard) !== shard) continue;
    if (suffix === REMOVED) await folders.remove(join(dataDir, SHARDS_NAME, name));
    else if (suffix === "") id = Math.max(id, Number(itsId));
  }
  return id;
}

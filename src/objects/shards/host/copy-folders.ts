// The folders of a node's copies: `shards/SHARD-ID` in its data directory, each an ordinary one of replica ID.
import { readdir, rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { NodeDisk } from "../../../library/for-products/storage.js";

export const SHARDS_NAME = "shards";
/** Ends the name of a folder whose member may have been removed only in another history (G12). */
export const KEPT = ".kept";
const REMOVED = ".removed";

/** The simulator has another implementation. */
export interface Folders {
  /** The names in a folder; none if it does not exist. */
  list(path: string): Promise<readonly string[]>;
  /** After a crash, the folder is whole or has a name that ends in `.removed`. */
  remove(path: string): Promise<void>;
  /** Atomic and durable. */
  rename(from: string, to: string): Promise<void>;
}

export const NODE_FOLDERS: Folders = {
  list: (path) =>
    readdir(path).catch((error: NodeJS.ErrnoException) => {
      if (error.code === "ENOENT") return [];
      throw error;
    }),
  async rename(from, to) {
    await rename(from, to);
    await NodeDisk.in(dirname(from)).syncDirectory();
  },
  async remove(path) {
    const removed = path.endsWith(REMOVED) ? path : path + REMOVED;
    await NODE_FOLDERS.rename(path, removed);
    await rm(removed, { recursive: true });
  },
};

export function folderOf(dataDir: string, shard: number, id: number): string {
  return join(dataDir, SHARDS_NAME, `${shard}-${id}`);
}

export interface CopyFolder {
  readonly shard: number;
  readonly id: number;
  readonly path: string;
  /** Its removal has been interrupted. */
  readonly isRemoved: boolean;
}

export async function copiesIn(folders: Folders, dataDir: string): Promise<CopyFolder[]> {
  const parent = join(dataDir, SHARDS_NAME);
  return (await folders.list(parent)).flatMap((name) => {
    const [, shard, id, suffix] = /^(\d+)-(\d+)(.*)$/.exec(name) ?? [];
    if (suffix !== "" && suffix !== REMOVED) return [];
    return { shard: Number(shard), id: Number(id), path: join(parent, name), isRemoved: suffix === REMOVED };
  });
}

/** The id of the node's copy of a shard; 0 if it has none. Finishes a removal that a crash has interrupted. */
export async function findCopy(folders: Folders, dataDir: string, shard: number): Promise<number> {
  let newest = 0;
  for (const copy of await copiesIn(folders, dataDir)) {
    if (copy.shard !== shard) continue;
    if (copy.isRemoved) await folders.remove(copy.path);
    else newest = Math.max(newest, copy.id);
  }
  return newest;
}

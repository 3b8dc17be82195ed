// The pieces of an archive in a folder. A listing must pass over all names, so it keeps only those that are asked for.

import { mkdir, opendir, readFile, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { syncDirectory } from "../../directory/file-names.js";
import { writeUnique } from "../local-files.js";
import { chainPrefix } from "./piece-names.js";
import { headsAmong, type PieceStore } from "./piece-store.js";

const NAMES_PER_READ = 512;

export function piecesIn(folder: string): PieceStore {
  async function* allNames(): AsyncGenerator<string> {
    const entries = await opendir(folder, { bufferSize: NAMES_PER_READ }).catch(nullIfMissing);
    for await (const { name } of entries ?? []) yield name;
  }
  return {
    heads: () => headsAmong(allNames()),
    async list(backups) {
      const prefixes = new Set(backups.map(chainPrefix));
      const names: string[] = [];
      for await (const name of allNames()) if (prefixes.has(chainPrefix(name))) names.push(name);
      return names.sort();
    },
    async hasAll(names) {
      for (const name of names)
        if ((await stat(join(folder, name)).catch(nullIfMissing)) === null) return false;
      return true;
    },
    read: (name) => readFile(join(folder, name)).catch(nullIfMissing),
    async write(name, bytes) {
      if ((await mkdir(folder, { recursive: true, mode: 0o700 })) !== undefined)
        await syncDirectory(dirname(folder));
      await writeUnique(join(folder, name), bytes);
    },
    delete: (name) => rm(join(folder, name), { force: true }),
  };
}

function nullIfMissing(error: NodeJS.ErrnoException): null {
  if (error.code === "ENOENT" || error.code === "ENOTDIR") return null;
  throw error;
}

// Moves the data of an ousted member (G4, G12) into a folder within its data directory, which then counts as empty.
// Rule: nothing is deleted.
import { existsSync } from "node:fs";
import { mkdir, readdir } from "node:fs/promises";
import { join, resolve } from "node:path";
import { OUSTED_NAME, readOusting } from "../../replica/health/ousted-file.js";
import type { Disk } from "../../wal/disk.js";
import { IDENTITY_NAME } from "../../wal/open-log.js";
import { lockDirectory } from "./directory-lock.js";
import { exists, renameFile } from "./file-names.js";
import { NodeDisk } from "./node-disk.js";
import { memberDataIn } from "./whole-directory.js";

/** Where the machines of `synod/sqlite`, `synod/database` and `synod/objects` keep their states. */
const MACHINE_FOLDERS = ["objects", "sqlite", "database"];
const SHARDS_FOLDER = "shards";

/** A member's data directory, and the folders directly in it. */
export interface DataDirectory {
  /** Whether a member was started or restored in it. False if it does not exist. */
  hasIdentity(): Promise<boolean>;
  /** Only for reading. */
  files(): Disk;
  /** Keeps other processes out. */
  lock(): Promise<{ release(): Promise<void> }>;
  /** The names of the files and stores that belong to a member, in the order in which they are moved. */
  memberData(): Promise<string[]>;
  /** Creates the folder if it is missing, and returns the names in it. */
  openFolder(folder: string): Promise<string[]>;
  /** Atomic. Durable after `syncMoves`. */
  move(name: string, folder: string): Promise<void>;
  syncMoves(folder: string): Promise<void>;
  /** For the log. */
  pathOf(folder: string): string;
}

/** Returns the folder. The mark is moved last, so after an interruption the next start continues with the same one. */
export async function setAside(directory: DataDirectory): Promise<string> {
  const lock = await directory.lock();
  try {
    const folder = await unfinishedFolder(directory);
    const names = (await directory.memberData()).filter((name) => name !== OUSTED_NAME);
    for (const step of [names, [OUSTED_NAME]]) {
      for (const name of step) await directory.move(name, folder);
      await directory.syncMoves(folder);
    }
    return folder;
  } finally {
    await lock.release();
  }
}

async function unfinishedFolder(directory: DataDirectory): Promise<string> {
  for (let number = 1; ; number += 1) {
    const folder = `${OUSTED_NAME}-${number}`;
    if (!(await directory.openFolder(folder)).includes(OUSTED_NAME)) return folder;
  }
}

/** For a replica that gets a new place by itself, before it opens its data directory. Returns the folder, if any. */
export async function setAsideIfForked(dataDir: string): Promise<string | null> {
  if (!existsSync(join(dataDir, OUSTED_NAME))) return null;
  // Only the placement group is known to have forked, and a shard may be unable to do without its copy here (H11).
  if (existsSync(join(dataDir, SHARDS_FOLDER))) return null;
  const directory = directoryAt(dataDir);
  const ousting = await readOusting(directory.files());
  if (ousting?.forkedBy === undefined) return null;
  // The new member would start on the state that was left behind.
  if (ousting.isDurable === true && !(await hasKnownMachine(dataDir))) return null;
  return directory.pathOf(await setAside(directory));
}

/** An interrupted start may have moved the machine's folder already. */
async function hasKnownMachine(dataDir: string): Promise<boolean> {
  const aside = (await readdir(dataDir)).filter((name) => name.startsWith(`${OUSTED_NAME}-`));
  return [".", ...aside].some((place) =>
    MACHINE_FOLDERS.some((name) => existsSync(join(dataDir, place, name))),
  );
}

export function directoryAt(dataDir: string): DataDirectory {
  const path = resolve(dataDir);
  return {
    hasIdentity: () => exists(join(path, IDENTITY_NAME)),
    files: () => NodeDisk.forReading(dataDir),
    lock: () => lockDirectory(path),
    memberData: async () => [
      ...(await readdir(path)).filter((name) => MACHINE_FOLDERS.includes(name)),
      ...(await memberDataIn(path)),
    ],
    openFolder: async (folder) => {
      await mkdir(join(path, folder), { recursive: true, mode: 0o700 });
      return readdir(join(path, folder));
    },
    move: (name, folder) => renameFile(join(path, name), join(path, folder, name)),
    syncMoves: async (folder) => {
      for (const each of [join(path, folder), path]) await NodeDisk.forReading(each).syncDirectory();
    },
    pathOf: (folder) => join(path, folder),
  };
}

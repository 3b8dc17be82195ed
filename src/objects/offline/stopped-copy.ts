// Reads what is usable in the folder of a stopped copy. Rule: a file that is damaged or unreadable costs only what is
// in it, and is named in a warning.
import { isNoSpace } from "../../base/no-space.js";
import { messageOf } from "../../base/thrown.js";
import { DataDirectoryError } from "../../library/for-products/errors.js";
import { fileErrorIn } from "../../library/for-products/files.js";
import {
  type Disk,
  type IdentityFile,
  NodeDisk,
  readFence,
  readGenesis,
  readIdentity,
} from "../../library/for-products/storage.js";
import { decodeGenesis, membershipsOf } from "../../paxos/cluster/genesis.js";
import type { Memberships } from "../../paxos/terms/membership.js";
import type { SqliteDriver } from "../../sqlite/shared/native/driver.js";
import type { Head } from "../machine/saved-objects.js";
import { readSavedState } from "./copies.js";

export type Warn = (text: string) => void;

/** Each of the last three is null if it cannot be read, or does not exist. */
export interface StoppedCopy {
  readonly folder: string;
  readonly disk: Disk;
  readonly identity: IdentityFile | null;
  /** Who voted when the shard was founded. */
  readonly firstMemberships: Memberships | null;
  /** The last commit of its database, in which every record is intact. */
  readonly state: Pick<Head, "slot" | "meta"> | null;
}

export async function readStoppedCopy(
  folder: string,
  driver: SqliteDriver,
  warn: Warn,
): Promise<StoppedCopy> {
  const disk = NodeDisk.forReading(folder);
  const identity = await passingOver(`the identity in ${folder}`, warn, () => readIdentity(disk));
  const firstMemberships = await passingOver(`the genesis in ${folder}`, warn, async () => {
    const bytes = await readGenesis(disk, await disk.list(), identity?.genesisCrc ?? 0);
    const genesis = bytes && decodeGenesis(bytes);
    return genesis && membershipsOf(genesis);
  });
  const state = await passingOver(`the state in ${folder}`, warn, async () => {
    if ((await readFence(disk)) !== null)
      throw new DataDirectoryError("it differs from that of the other copies");
    const saved = await readSavedState(folder, driver, true);
    if (saved.kind === "unusable") throw new DataDirectoryError(saved.reason);
    return saved.head;
  });
  return { folder, disk, identity, firstMemberships, state };
}

/** Null, with a warning, if the files that `read` needs are damaged or cannot be read. */
export async function passingOver<T>(what: string, warn: Warn, read: () => Promise<T>): Promise<T | null> {
  try {
    return await read();
  } catch (error) {
    // Only the temporary copies are written, so a lack of space says nothing about these files.
    const isOfFiles = error instanceof DataDirectoryError || fileErrorIn(error) !== null;
    if (!isOfFiles || isNoSpace(error)) throw error;
    warn(`${what} is not used: ${messageOf(error)}`);
    return null;
  }
}

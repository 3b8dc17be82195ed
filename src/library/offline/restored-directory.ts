// Creates a data directory from a backup, for a product with a store. Rule: after an interrupted restore, no replica
// starts with the directory (`assertWhole`), but the next restore can use it.

import { existsSync } from "node:fs";
import { mkdir, readdir, rm, rmdir } from "node:fs/promises";
import { join } from "node:path";
import { Sessions } from "../../paxos/cluster/sessions.js";
import { say } from "../faults/sentence.js";
import { lockDirectory } from "../node/directory/directory-lock.js";
import { renameFile } from "../node/directory/file-names.js";
import { NodeDisk } from "../node/directory/node-disk.js";
import { otherStoreIn } from "../node/directory/other-stores.js";
import { isHalfRestored, memberDataIn, STORE_NAME, WORKSHOP } from "../node/directory/whole-directory.js";
import { randomHex } from "../node/random-hex.js";
import { aboveOldBallots } from "../replica/startup/restoring.js";
import { encodeMeta } from "../replica/state/meta.js";
import { WITNESS_NAME, WitnessState } from "../replica/state/witness-state.js";
import { DataDirectoryError, directoryError } from "../wal/data-directory-error.js";
import { makeRestored, type RestoredFrom, readIdentity } from "../wal/identity.js";
import { IDENTITY_NAME } from "../wal/open-log.js";
import type { Claim } from "../wal/ownership.js";
import { PROMISE_NAMES } from "../wal/promise-file.js";

/**
 * In the order in which they are moved. The identity says that no member has used the store yet; the promise comes
 * last, and shows that everything is there.
 */
export const PLACES = [IDENTITY_NAME, STORE_NAME, ...PROMISE_NAMES];
/** The same for a witness, which has no store (W1). */
const WITNESS_PLACES = PLACES.map((name) => (name === STORE_NAME ? WITNESS_NAME : name));

/** Everything that a restore creates. */
const MADE = [...PLACES, WITNESS_NAME, `${IDENTITY_NAME}.new`, WORKSHOP];

/** Creates the `folder` with the state, committed with `meta`. Null for a witness. */
type StoreBuilder = ((folder: string, meta: Uint8Array) => Promise<void>) | null;

/** Rejects with `DataDirectoryError`, or as `buildStore` does. Then the directory contains nothing from the backup. */
export async function createRestored(
  path: string,
  source: RestoredFrom,
  owner: Claim,
  buildStore: StoreBuilder,
): Promise<void> {
  await refuseUsed(path);
  const lock = await lockDirectory(path);
  try {
    await refuseUsed(path);
    await clearUnfinished(path);
    const workshop = join(path, WORKSHOP);
    await build(workshop, source, owner, buildStore).catch(async (error: unknown) => {
      await rm(workshop, { recursive: true, force: true });
      throw error;
    });
    await place(path, buildStore === null ? WITNESS_PLACES : PLACES);
  } finally {
    await lock.release();
  }
}

/** Identifies what the directory was restored from; undefined if it was not, or not to the end. */
export async function restoredSumOf(path: string): Promise<string | undefined> {
  if (!existsSync(join(path, IDENTITY_NAME))) return undefined;
  const disk = NodeDisk.forReading(path);
  return (await isHalfRestored(path, disk)) ? undefined : (await readIdentity(disk))?.restored?.sum;
}

/** Files that do not belong to a member, such as `lost+found` on a new volume, are ignored. */
async function refuseUsed(path: string): Promise<void> {
  let names: string[];
  try {
    names = await memberDataIn(path);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT") return;
    if (code !== "ENOTDIR") throw error;
    throw new DataDirectoryError(
      `${path} is not a directory: specify a directory that is empty or does not exist`,
    );
  }
  if (names.length > 0 && !(await isUnfinished(path, names))) {
    throw new DataDirectoryError(
      `${path} already contains data of a member (${names.slice(0, 3).join(", ")}): specify another directory`,
    );
  }
  const other = await otherStoreIn(path);
  if (other !== null) throw directoryError(say`${path} ${other}`);
}

/** Whether everything in the directory comes from an interrupted restore. Only then may it be removed. */
async function isUnfinished(path: string, names: readonly string[]): Promise<boolean> {
  if (!(await isHalfRestored(path, NodeDisk.forReading(path)))) return false;
  const made = await readdir(join(path, WORKSHOP));
  return [...names, ...made].every((name) => MADE.includes(name));
}

/**
 * The workshop is removed last, and the identity after the store, so that the directory stays recognizable until the
 * end.
 */
async function clearUnfinished(path: string): Promise<void> {
  const disk = NodeDisk.forReading(path);
  for (const name of [STORE_NAME, WITNESS_NAME, IDENTITY_NAME, WORKSHOP]) {
    await rm(join(path, name), { recursive: true, force: true });
    await disk.syncDirectory();
  }
}

async function build(
  path: string,
  source: RestoredFrom,
  owner: Claim,
  buildStore: StoreBuilder,
): Promise<void> {
  await mkdir(path, { mode: 0o700 });
  // The sessions are dropped, because the replicas that now have these ids are not those of the old cluster.
  const meta = encodeMeta({ sessions: new Sessions(), noted: null });
  const disk = await NodeDisk.open(path);
  if (buildStore === null) await (await WitnessState.open(disk)).commit(source.slot, meta);
  else {
    await buildStore(join(path, STORE_NAME), meta);
    await NodeDisk.forReading(join(path, STORE_NAME)).syncDirectory();
  }
  const restored = { ...source, above: aboveOldBallots(owner.replica, Date.now()) };
  await makeRestored(disk, { ...owner, diskId: randomHex(16), restored });
}

async function place(path: string, places: readonly string[]): Promise<void> {
  const disk = NodeDisk.forReading(path);
  for (const name of places) {
    await renameFile(join(path, WORKSHOP, name), join(path, name));
    // The order must also hold on disk.
    await disk.syncDirectory();
  }
  await rmdir(join(path, WORKSHOP));
  await disk.syncDirectory();
}

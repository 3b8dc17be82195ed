// Creates the data directory of a new cluster's member from a backup. Rules: members that start with different states
// never form a cluster, because the cluster id includes the backup's checksum and the bump. And if a restore is
// interrupted, no replica starts with the directory (`assertWhole`), but the next restore can use it.

import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readdir, rm, rmdir } from "node:fs/promises";
import { join, resolve } from "node:path";
import { BadBackup, DataDirectoryError, directoryError, say } from "../../library/for-products/errors.js";
import { randomHex, renameFile } from "../../library/for-products/files.js";
import {
  aboveOldBallots,
  type Claim,
  encodeMeta,
  IDENTITY_NAME,
  isHalfRestored,
  lockDirectory,
  makeRestored,
  memberDataIn,
  NodeDisk,
  otherStoreIn,
  PROMISE_NAMES,
  type RestoredFrom,
  readIdentity,
  STORE_NAME,
  WITNESS_NAME,
  WitnessState,
  WORKSHOP,
} from "../../library/for-products/storage.js";
import {
  type ClusterMember,
  clusterIdOf,
  defaultConfig,
  restoredConfig,
} from "../../paxos/cluster/genesis.js";
import { Sessions } from "../../paxos/cluster/sessions.js";
import type { ReplicaId } from "../../paxos/terms/ballot.js";
import { KvMachine } from "../kv/machine.js";
import { MAX_IMPORTED_REVISION } from "../kv/requests/migration.js";
import { checkSource, isEtcdMemberFile, type RestoreSource, type SourceOptions } from "./restore-source.js";

/**
 * In the order in which they are moved. The identity says that no member has used the store yet; the promise comes
 * last, and shows that everything is there.
 */
export const PLACES = [IDENTITY_NAME, STORE_NAME, ...PROMISE_NAMES];
/** The same for a witness, which has no store (W1). */
const WITNESS_PLACES = PLACES.map((name) => (name === STORE_NAME ? WITNESS_NAME : name));

/** Everything that a restore creates. */
const MADE = [...PLACES, WITNESS_NAME, `${IDENTITY_NAME}.new`, WORKSHOP];

export interface RestoreOptions extends SourceOptions {
  /** The path or URL of the backup, if `file` is a temporary copy. */
  readonly place?: string | undefined;
  readonly dataDir: string;
  readonly token: string;
  readonly members: readonly ClusterMember[];
  readonly replica: ReplicaId;
  /** The member that gets no data, but only votes. */
  readonly witness?: ReplicaId | undefined;
  /** Added to the last revision of the file, where the history is then compacted. Default: 0, which does neither. */
  readonly bumpRevision?: number | undefined;
  /** A directory that was restored with the same file, revision and bump is left as it is, instead of being refused. */
  readonly skipsIfRestored?: boolean | undefined;
}

/** Rejects with `BadBackup` or `DataDirectoryError`. Then the directory contains nothing from the backup. */
export async function restoreBackup(
  options: RestoreOptions,
): Promise<{ readonly backup: RestoreSource; readonly clusterId: string; readonly isSkipped: boolean }> {
  const backup = await checkSource(options);
  if (backup.etcd?.hasHash === false && !options.skipsHashCheck && !isEtcdMemberFile(backup.path)) {
    throw new BadBackup(
      `${backup.path} has no checksum at its end: if it is a copy of etcd's member/snap/db, add --skip-hash-check`,
    );
  }
  const { witness, replica } = options;
  const isWitness = witness === replica;
  const cluster = defaultConfig(options.token, options.members, "majority", witness);
  const source = { ...sourceOf(backup, options.bumpRevision ?? 0), place: options.place ?? options.file };
  // The backup's checksum covers the id of its cluster, so the new id differs even with the same token and members.
  const clusterId = clusterIdOf(restoredConfig(cluster, source.sum));
  const path = resolve(options.dataDir);
  if (options.skipsIfRestored && (await restoredSumOf(path)) === source.sum)
    return { backup, clusterId, isSkipped: true };
  await refuseUsed(path);
  const lock = await lockDirectory(path);
  try {
    await refuseUsed(path);
    await clearUnfinished(path);
    const owner = { clusterId, replica, cluster: { token: options.token, members: cluster.members } };
    await buildOrClear(join(path, WORKSHOP), backup, source, owner, isWitness);
    await place(path, isWitness ? WITNESS_PLACES : PLACES);
  } finally {
    await lock.release();
  }
  return { backup, clusterId, isSkipped: false };
}

/** Identifies what the directory was restored from; undefined if it was not, or not to the end. */
export async function restoredSumOf(path: string): Promise<string | undefined> {
  if (!existsSync(join(path, IDENTITY_NAME))) return undefined;
  const disk = NodeDisk.forReading(path);
  return (await isHalfRestored(path, disk)) ? undefined : (await readIdentity(disk))?.restored?.sum;
}

function sourceOf({ path, sum, lastRevision: revision, slot }: RestoreSource, by: number): RestoredFrom {
  if (by === 0) return { slot, sum };
  const most = Math.max(0, MAX_IMPORTED_REVISION - revision);
  if (by > most) {
    throw new BadBackup(`${path} is at revision ${revision}, so --bump-revision can be at most ${most}`);
  }
  return { slot, sum: createHash("sha256").update(`${sum}+${by}`).digest("hex"), bumped: { by, sum } };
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

async function buildOrClear(...work: Parameters<typeof build>): Promise<void> {
  try {
    await build(...work);
  } catch (error) {
    await rm(work[0], { recursive: true, force: true });
    throw error;
  }
}

async function build(
  path: string,
  backup: RestoreSource,
  source: RestoredFrom,
  owner: Claim,
  isWitness: boolean,
): Promise<void> {
  await mkdir(path, { mode: 0o700 });
  // The sessions are dropped, because the replicas that now have these ids are not those of the old cluster.
  const meta = encodeMeta({ sessions: new Sessions(), noted: null });
  const disk = await NodeDisk.open(path);
  if (isWitness) await (await WitnessState.open(disk)).commit(source.slot, meta);
  else await buildStore(path, backup, source, meta);
  const restored = { ...source, above: aboveOldBallots(owner.replica, Date.now()) };
  await makeRestored(disk, { ...owner, diskId: randomHex(16), restored });
}

async function buildStore(
  path: string,
  backup: RestoreSource,
  { slot, bumped }: RestoredFrom,
  meta: Uint8Array,
): Promise<void> {
  // Only now, because the same commands serve the libraries, which are installed without lmdb.
  const { LmdbRecordStore } = await import("../lmdb/record-store.js");
  const machine = await KvMachine.open(await LmdbRecordStore.open(join(path, STORE_NAME)));
  try {
    await backup.fill(machine, () => machine.commit(slot, meta));
    machine.forgetLeaders();
    if (bumped !== undefined) machine.bumpRevision(backup.lastRevision - backup.revision + bumped.by);
    await machine.commit(slot, meta);
  } finally {
    await machine.close();
  }
  await NodeDisk.forReading(join(path, STORE_NAME)).syncDirectory();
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

// Makes a backup of the objects from the data directories of stopped nodes, for when no cluster can be started on
// them. Rules: nothing in the directories changes, and the backup says what it may lack.
import { mkdir, realpath } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Clock } from "../../base/clock.js";
import { isNoSpace } from "../../base/no-space.js";
import { messageOf } from "../../base/thrown.js";
import { DataDirectoryError } from "../../library/for-products/errors.js";
import { chunksOf, NodeClock, withTemporaryFile, writeChecked } from "../../library/for-products/files.js";
import {
  assertHasReplica,
  checkSnapshotFile,
  type DirectoryLock,
  encodeMeta,
  lockForReading,
  NodeDisk,
  readIdentity,
  SnapshotFiles,
  snapshotName,
  UNASSIGNED,
} from "../../library/for-products/storage.js";
import { Sessions } from "../../paxos/cluster/sessions.js";
import type { BackupCaveats } from "../machine/caveats.js";
import { Regrouping } from "../shards/backups/regrouping.js";
import { copyFoldersOf, formOf } from "./copies.js";
import { readShardCount } from "./shard-count.js";
import { passingOver, type Warn } from "./stopped-copy.js";
import {
  differentClusters,
  ProgramNeeded,
  type SavedShard,
  type ShardSaving,
  saveShard,
} from "./surviving-shard.js";

export interface StoppedSaving extends Pick<ShardSaving, "driver" | "objects" | "warn"> {
  readonly dataDirs: readonly string[];
  /** Otherwise a shard without a usable copy is refused, because its directory may only have been forgotten. */
  readonly allowsMissing: boolean;
  /** How many there are, in case no directory can tell. */
  readonly shards?: number | undefined;
}

export interface StoppedBackup {
  /** By number; null for a shard of which no copy could be used. */
  readonly shards: readonly (SavedShard | null)[];
  /** Null if every shard is complete. Then the backup is also of one instant, that at which the last node stopped. */
  readonly caveats: BackupCaveats | null;
}

export class ShardCountUnknown extends Error {}

export class ShardsMissing extends Error {
  readonly shards: readonly number[];
  /** Whether any shard has a copy. */
  readonly hasOthers: boolean;

  constructor(shards: readonly number[], hasOthers: boolean) {
    super(
      `no directory has a usable copy of ${shards.length === 1 ? "shard" : "shards"} ${shards.join(", ")}`,
    );
    this.shards = shards;
    this.hasOthers = hasOthers;
  }
}

/**
 * Writes the backup to `file`, which must not exist. At least one of the directories must have objects (`formOf`).
 * Rejects with `DataDirectoryError` or `ShardsMissing`.
 */
export async function saveStopped(file: string, saving: StoppedSaving): Promise<StoppedBackup> {
  const clock = new NodeClock();
  const dataDirs = await withoutRepeats(saving.dataDirs);
  const locks: DirectoryLock[] = [];
  try {
    for (const dataDir of dataDirs) locks.push(await lockForReading(dataDir));
    const ofMembers = await membersAmong(dataDirs, saving.warn);
    const folders = await foldersByShard(ofMembers, clock, saving);
    return await withTemporaryFile((scratch) => save(file, scratch, folders, saving, clock));
  } catch (cause) {
    if (!isNoSpace(cause)) throw cause;
    const text = `no space for the backup, or for its parts in ${tmpdir()}: free some, or set TMPDIR to another directory`;
    throw new DataDirectoryError(text, { cause });
  } finally {
    for (const lock of locks) await lock.release();
  }
}

async function withoutRepeats(paths: readonly string[]): Promise<string[]> {
  const byRealPath = new Map<string, string>();
  for (const path of paths) byRealPath.set(await realpath(path), path);
  return [...byRealPath.values()];
}

/**
 * Leaves out the nodes that were still looking for their cluster, and refuses a mix of clusters. Two clusters that
 * were started with the same options have the same id, but not the same genesis.
 */
async function membersAmong(dataDirs: readonly string[], warn: Warn): Promise<string[]> {
  const ofMembers: string[] = [];
  const byId = new Map<string, string>();
  const byGenesis = new Map<number, string>();
  for (const dataDir of dataDirs) {
    if ((await formOf(dataDir)) === null) await assertHasReplica(dataDir);
    const read = () => readIdentity(NodeDisk.forReading(dataDir));
    const identity = await passingOver(`the identity in ${dataDir}`, warn, read);
    if (identity?.clusterId === UNASSIGNED.clusterId) continue;
    ofMembers.push(dataDir);
    if (identity === null) continue;
    byId.set(identity.clusterId, dataDir);
    if (identity.genesisCrc !== 0) byGenesis.set(identity.genesisCrc, dataDir);
  }
  for (const clusters of [byId, byGenesis])
    if (clusters.size > 1) throw differentClusters([...clusters.values()]);
  return ofMembers;
}

/** With one shard, each node's directory is a copy of it. */
async function foldersByShard(
  dataDirs: readonly string[],
  clock: Clock,
  saving: StoppedSaving,
): Promise<string[][]> {
  const forms = await Promise.all(dataDirs.map(formOf));
  if (!forms.includes("shards")) return [[...dataDirs]];
  const copies = (await Promise.all(dataDirs.map(copyFoldersOf))).flat();
  const length = (await shardCountIn(dataDirs, clock, saving.warn)) ?? saving.shards;
  if (length === undefined) throw new ShardCountUnknown("no directory says how many shards there are");
  const stray = copies.find(({ shard }) => shard >= length);
  if (stray !== undefined)
    throw new ShardCountUnknown(`there are more than ${length} shards, as ${stray.path} shows`);
  return Array.from({ length }, (_, shard) =>
    copies.filter((copy) => copy.shard === shard).map(({ path }) => path),
  );
}

async function shardCountIn(dataDirs: readonly string[], clock: Clock, warn: Warn): Promise<number | null> {
  for (const dataDir of dataDirs) {
    try {
      const count = await readShardCount(dataDir, clock);
      if (count !== null) return count;
    } catch (error) {
      warn(`cannot read the number of shards in ${dataDir}: ${messageOf(error)}`);
    }
  }
  return null;
}

async function save(
  file: string,
  scratch: string,
  folders: readonly (readonly string[])[],
  saving: StoppedSaving,
  clock: Clock,
): Promise<StoppedBackup> {
  await mkdir(scratch);
  const merged = join(scratch, "merged");
  const shards: (SavedShard | null)[] = [];
  const asMissing = (error: unknown): null => {
    if (!(error instanceof ProgramNeeded && saving.allowsMissing)) throw error;
    saving.warn(error.message);
    return null;
  };
  const { slot, caveats } = await Regrouping.into(
    [merged],
    { driver: saving.driver, clock },
    async (rows) => {
      const ofShard: ShardSaving = { ...saving, clock, add: (state) => rows.add(state) };
      for (const copies of folders) shards.push(await saveShard(copies, ofShard).catch(asMissing));
      rows.caveats = caveatsOf(shards, saving.allowsMissing);
    },
  );
  const snapshots = await SnapshotFiles.open(NodeDisk.in(scratch));
  await snapshots.write(slot, encodeMeta({ sessions: new Sessions(), noted: null }), chunksOf(merged));
  const fill = async (write: (piece: Uint8Array) => Promise<void>): Promise<void> => {
    for await (const piece of chunksOf(join(scratch, snapshotName(slot)))) await write(piece);
  };
  await writeChecked(file, "refuse", fill, checkSnapshotFile);
  return { shards, caveats };
}

function caveatsOf(shards: readonly (SavedShard | null)[], allowsMissing: boolean): BackupCaveats | null {
  const numbersOf = (isSo: (saved: SavedShard | null) => boolean): number[] =>
    shards.flatMap((saved, shard) => (isSo(saved) ? shard : []));
  const missing = numbersOf((saved) => saved === null);
  const hasOthers = missing.length < shards.length;
  if (missing.length > 0 && !(allowsMissing && hasOthers)) throw new ShardsMissing(missing, hasOthers);
  const stale = numbersOf((saved) => saved !== null && (!saved.isConfirmed || saved.unexecuted > 0));
  return missing.length + stale.length === 0 ? null : { stale, missing };
}

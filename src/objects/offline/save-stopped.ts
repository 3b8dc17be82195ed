// Makes a backup of the objects from the data directories of stopped nodes, for when no cluster can be started on
// them. Rules: nothing in the directories changes, and the backup says what it may lack.
import { mkdir, realpath } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isNoSpace } from "../../base/no-space.js";
import { messageOf } from "../../base/thrown.js";
import { DataDirectoryError } from "../../library/for-products/errors.js";
import { chunksOf, NodeClock, withTemporaryFile, writeChecked } from "../../library/for-products/files.js";
import { membersAmong, StoppedReplica } from "../../library/for-products/offline.js";
import {
  assertHasReplica,
  checkSnapshotFile,
  encodeMeta,
  NodeDisk,
  SnapshotFiles,
  snapshotName,
} from "../../library/for-products/storage.js";
import { Sessions } from "../../paxos/cluster/sessions.js";
import type { BackupCaveats } from "../machine/caveats.js";
import { Regrouping } from "../shards/backups/regrouping.js";
import { placementMachine } from "../shards/placement/placement-group.js";
import { copyFoldersOf, formOf } from "./copies.js";
import { ProgramNeeded, type SavedShard, type ShardSaving, saveShard } from "./surviving-shard.js";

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
  try {
    return await StoppedReplica.withAll(await withoutRepeats(saving.dataDirs), async (nodes) => {
      for (const { path } of nodes) if ((await formOf(path)) === null) await assertHasReplica(path);
      const copies = await copiesByShard(await membersAmong(nodes, saving.warn), saving);
      return withTemporaryFile((scratch) => save(file, scratch, copies, saving));
    });
  } catch (cause) {
    if (!isNoSpace(cause)) throw cause;
    const text = `no space for the backup, or for its parts in ${tmpdir()}: free some, or set TMPDIR to another directory`;
    throw new DataDirectoryError(text, { cause });
  }
}

async function withoutRepeats(paths: readonly string[]): Promise<string[]> {
  const byRealPath = new Map<string, string>();
  for (const path of paths) byRealPath.set(await realpath(path), path);
  return [...byRealPath.values()];
}

/** With one shard, each node's directory is a copy of it. */
async function copiesByShard(
  nodes: readonly StoppedReplica[],
  saving: StoppedSaving,
): Promise<StoppedReplica[][]> {
  const forms = await Promise.all(nodes.map(({ path }) => formOf(path)));
  if (!forms.includes("shards")) return [[...nodes]];
  const length = (await shardCountIn(nodes, saving)) ?? saving.shards;
  if (length === undefined) throw new ShardCountUnknown("no directory says how many shards there are");
  const copies = Array.from({ length }, (): StoppedReplica[] => []);
  for (const node of nodes) {
    for (const { shard, path } of await copyFoldersOf(node.path)) {
      if (shard >= length)
        throw new ShardCountUnknown(`there are more than ${length} shards, as ${path} shows`);
      copies[shard]!.push(node.copyAt(path));
    }
  }
  return copies;
}

/** From the placement group. The number never changes, so any plan will do. */
async function shardCountIn(
  nodes: readonly StoppedReplica[],
  { warn }: StoppedSaving,
): Promise<number | null> {
  for (const node of nodes) {
    try {
      const machine = placementMachine();
      const held = await node.loadSnapshot(machine);
      if ((await machine.query("plan")) === null) await node.replay(machine, { held });
      const plan = await machine.query("plan");
      if (plan !== null) return plan.wanted.length;
    } catch (error) {
      warn(`cannot read the number of shards in ${node.path}: ${messageOf(error)}`);
    }
  }
  return null;
}

async function save(
  file: string,
  scratch: string,
  copiesOfShards: readonly (readonly StoppedReplica[])[],
  saving: StoppedSaving,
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
    { driver: saving.driver, clock: new NodeClock() },
    async (rows) => {
      const ofShard: ShardSaving = { ...saving, add: (state) => rows.add(state) };
      for (const copies of copiesOfShards) shards.push(await saveShard(copies, ofShard).catch(asMissing));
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

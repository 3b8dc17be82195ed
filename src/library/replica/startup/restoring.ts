// Sets up an empty data directory with the state from a backup or an SQLite file. Rules: replicas that restored
// different files never form a cluster, because the cluster id depends on the file. And while a restore is unfinished,
// nothing else starts with the directory.

import { isNoSpace } from "../../../base/no-space.js";
import { type ClusterConfig, clusterIdOf, restoredConfig } from "../../../paxos/cluster/genesis.js";
import { Sessions } from "../../../paxos/cluster/sessions.js";
import { type Ballot, ballotOf, type ReplicaId } from "../../../paxos/terms/ballot.js";
import { MachineMismatch, type StateMachine } from "../../machine/machine.js";
import { isPlain } from "../../machine/plain.js";
import { DataDirectoryError } from "../../wal/data-directory-error.js";
import type { Disk } from "../../wal/disk.js";
import { GENESIS_NAME, makeRestored, readIdentity } from "../../wal/identity.js";
import { isKeptCopy, isMemberFile } from "../../wal/member-files.js";
import { mayHaveTakenPart } from "../../wal/open-log.js";
import { CORRECT_SHARDS, plainToken, shardsRestored } from "../../wire/shard-option.js";
import type { Backup } from "../snapshots/backup.js";
import { BadBackup } from "../snapshots/bad-backup.js";
import { SnapshotFiles } from "../snapshots/files.js";
import { encodeMeta } from "../state/meta.js";
import { WitnessMachine } from "../state/witness-machine.js";
import { WitnessState } from "../state/witness-state.js";

/** This file exists while a restore is unfinished. */
const MARK = "restoring";

export interface RestoreSource extends Pick<Backup, "path" | "slot" | "sum" | "check" | "state"> {
  /** Set if `state` is not a snapshot, but an SQLite file. */
  readonly database?: { readonly migrations: number | undefined };
}

export interface RestoreOptions<C, R, Q, A> {
  readonly id: ReplicaId;
  readonly cluster: ClusterConfig;
  /** The checksum of the file, and the option `shards`. With shards, the `sum` of the source follows from both. */
  readonly given?: { readonly sum: string; readonly shards: number };
  /** The path or URL of the backup, of which the source may be a temporary copy. */
  readonly place?: string;
  /** The time of day, in milliseconds since 1970. */
  readonly now: number;
  /** Returns two hex digits for each byte. */
  readonly randomHex: (bytes: number) => string;
  readonly openMachine: () => Promise<StateMachine<C, R, Q, A>>;
}

/**
 * Returns the machine with the restored state. Returns null if `disk` has been restored from this backup before, so
 * that a program can be started again with the same options. Rejects with `BadBackup` or `DataDirectoryError`.
 */
export async function restore<C, R, Q, A>(
  disk: Disk,
  backup: RestoreSource,
  options: RestoreOptions<C, R, Q, A>,
): Promise<StateMachine<C, R, Q, A> | null> {
  const names = await disk.list();
  const isUnfinished = names.includes(MARK);
  const identity = await readIdentity(disk);
  if (identity?.restored?.sum === backup.sum) {
    if (isUnfinished) await removeMark(disk);
    return null;
  }
  const found = names.filter(isMemberFile);
  const { given } = options;
  const shardsBefore = given && identity?.restored && shardsRestored(identity.restored.sum, given.sum);
  const hasCluster = names.includes(GENESIS_NAME) || (identity?.genesisCrc ?? 0) !== 0;
  if (shardsBefore !== undefined && hasCluster) {
    throw new DataDirectoryError(
      `this data directory was restored with ${shardsBefore === 1 ? "one shard" : `${shardsBefore} shards`}, but the option shards is ${given?.shards}: ${CORRECT_SHARDS}`,
    );
  }
  // The same file with a wrong number of shards has led to no cluster, so nothing is lost by restoring it again (H13).
  if (found.length > 0 && !isUnfinished && shardsBefore === undefined) {
    if (identity === null || hasCluster) throw isUsed(found, backup);
    if (identity.restored !== undefined) throw isOfAnotherFile(backup);
    // A start without `restore` leaves only an identity and an empty log, since voting needs a saved genesis (G1).
    if (found.some(isKeptCopy) || (await mayHaveTakenPart(disk))) throw isUsed(found, backup);
  }
  await backup.check();
  const machine = await options.openMachine();
  try {
    checkFit(machine, backup);
    if (!isUnfinished) await begin(disk, machine, backup);
    // Everything here is from an unfinished restore, or from a start that has led to no cluster.
    for (const name of found) await disk.remove(name);
    await fill(disk, machine, backup);
    await identify(disk, backup, options);
    await removeMark(disk);
  } catch (error) {
    await machine.durable?.close();
    throw error;
  }
  return machine;
}

function checkFit<C, R, Q, A>(machine: StateMachine<C, R, Q, A>, { path, database }: RestoreSource): void {
  if (database === undefined || machine instanceof WitnessMachine) return;
  if (machine.durable?.importDatabase !== undefined) return;
  throw new BadBackup(
    `${path} is an SQLite database, which this state machine cannot start from: use sqliteMachine, or a file with the pieces of snapshot()`,
  );
}

/** From now on, what is in the directory and in the machine's store may be replaced. */
async function begin<C, R, Q, A>(
  disk: Disk,
  machine: StateMachine<C, R, Q, A>,
  { path }: RestoreSource,
): Promise<void> {
  if (machine.durable !== undefined && machine.durable.held().slot > 0) {
    throw new DataDirectoryError(
      `the state machine already has a state on disk: to restore ${path}, give it another place for its state`,
    );
  }
  await (await disk.open(MARK, true)).close();
  await disk.syncDirectory();
}

function isUsed(found: readonly string[], { path }: RestoreSource): DataDirectoryError {
  return new DataDirectoryError(
    `this data directory already has data of a replica (${found.slice(0, 3).join(", ")}): to restore ${path}, give every replica a new, empty dataDir; ` +
      "to continue with the data that is there, remove the option restore",
  );
}

/** The directory is not replaced, because the file from which it was restored may be gone. */
function isOfAnotherFile({ path }: RestoreSource): DataDirectoryError {
  return new DataDirectoryError(
    `this data directory already has data from another backup or file than ${path}, and no cluster has formed with it: ` +
      "give every replica the earlier one in the option restore, or give this replica a new, empty dataDir",
  );
}

async function removeMark(disk: Disk): Promise<void> {
  await disk.remove(MARK);
  await disk.syncDirectory();
}

/** Saves the state, in the machine's own store if it has one. A witness only needs to know its slot. */
async function fill<C, R, Q, A>(
  disk: Disk,
  machine: StateMachine<C, R, Q, A>,
  backup: RestoreSource,
): Promise<void> {
  const { slot, path, database } = backup;
  const { durable } = machine;
  // Commands of the old cluster cannot arrive here, so its sessions are not needed.
  const meta = encodeMeta({ sessions: new Sessions(), noted: null });
  if (machine instanceof WitnessMachine) {
    await (await WitnessState.open(disk)).commit(slot, meta);
    return;
  }
  const initial = fieldsOf(machine);
  try {
    if (database === undefined) await machine.restore(backup.state());
    else await durable!.importDatabase!(backup.state(), database.migrations);
  } catch (error) {
    if (error instanceof BadBackup || error instanceof MachineMismatch) throw error;
    if (database !== undefined && isNoSpace(error)) throw error;
    const what =
      database === undefined ? "does not contain a state of this state machine" : "cannot be restored";
    throw new BadBackup(`${path} ${what}: ${(error as Error).message}`, { cause: error });
  }
  const restored = fieldsOf(machine);
  if (initial.length > 0 && restored.length > 0 && !initial.some((name) => restored.includes(name))) {
    throw new BadBackup(
      `${path} is of another state machine: its state has ${listed(restored)}, and the initial state here ${listed(initial)}`,
    );
  }
  if (durable === undefined) await (await SnapshotFiles.open(disk)).write(slot, meta, backup.state());
  else await durable.commit(slot, meta);
}

/** The names in the state of a `jsonMachine`. Only they tell such machines apart, because each accepts any state. */
function fieldsOf(machine: object): string[] {
  const { state } = machine as { readonly state?: unknown };
  return typeof state === "object" && state !== null && isPlain(state) ? Object.keys(state) : [];
}

function listed(names: readonly string[]): string {
  return names.length > 3 ? `${names.slice(0, 3).join(", ")}, ...` : names.join(", ");
}

async function identify<C, R, Q, A>(
  disk: Disk,
  { slot, sum }: RestoreSource,
  { id, cluster, place, now, randomHex }: RestoreOptions<C, R, Q, A>,
): Promise<void> {
  await makeRestored(disk, {
    clusterId: clusterIdOf(restoredConfig(cluster, sum)),
    replica: id,
    diskId: randomHex(16),
    cluster: { token: cluster.token, members: cluster.members },
    restored: { slot, sum, place, above: aboveOldBallots(id, now) },
  });
}

/**
 * A ballot that is higher than all of the old cluster, so that fencing tokens and terms continue to grow. No cluster
 * has elected ten leaders per second since 1970. `now` is the time of day in milliseconds.
 */
export function aboveOldBallots(id: ReplicaId, now: number): Ballot {
  return ballotOf(Math.floor(now / 100), id);
}

/** Whether a restore into `disk` has finished, from whatever backup. */
export async function wasRestored(disk: Disk): Promise<boolean> {
  return !(await disk.list()).includes(MARK) && (await readIdentity(disk))?.restored !== undefined;
}

/** Whether the restored `disk` may have another number of shards than `shards`, and has not formed a cluster yet. */
export async function mayCorrectShards(disk: Disk, shards: number | undefined): Promise<boolean> {
  const identity = await readIdentity(disk);
  if (identity?.genesisCrc !== 0) return false;
  const token = identity.cluster?.token ?? "";
  return shards !== undefined || token !== plainToken(token);
}

/** Whether `disk` was restored from the file with the checksum `sum`, with whatever number of shards. */
export async function wasRestoredFrom(disk: Disk, sum: string): Promise<boolean> {
  const restored = (await readIdentity(disk))?.restored;
  return restored !== undefined && shardsRestored(restored.sum, sum) !== undefined;
}

/** Throws if a restore into `disk` was interrupted, or has failed. */
export async function assertRestored(disk: Disk): Promise<void> {
  if (!(await disk.list()).includes(MARK)) return;
  throw new DataDirectoryError(
    `a restore into this data directory is unfinished (it contains "${MARK}"): start with the option restore again, or with another directory`,
  );
}

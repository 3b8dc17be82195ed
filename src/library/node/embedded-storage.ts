// The storage of a replica in an embedding program: its data directory and its state machine, and the backup from which
// they start.

import { basename, dirname, resolve } from "node:path";
import type { ClusterConfig } from "../../paxos/cluster/genesis.js";
import { claimMachine } from "../machine/claim.js";
import type { StateMachine } from "../machine/machine.js";
import { diskOf, type ReplicaStorage } from "../replica/custom/storage.js";
import { Backup } from "../replica/snapshots/backup.js";
import { BadBackup } from "../replica/snapshots/bad-backup.js";
import type { OpenStorage } from "../replica/startup/open-directory.js";
import {
  mayCorrectShards,
  type RestoreSource,
  restore,
  wasRestored,
  wasRestoredFrom,
} from "../replica/startup/restoring.js";
import { WitnessMachine } from "../replica/state/witness-machine.js";
import { waitingDisk } from "../wal/descriptor-wait.js";
import type { Disk, DiskFile } from "../wal/disk.js";
import { isPrefix, withPlainFile } from "./backup/places.js";
import { databaseFile, isDatabase } from "./database-file.js";
import type { LockWait } from "./directory/directory-lock.js";
import { fileSentence } from "./directory/file-errors.js";
import { NodeDisk } from "./directory/node-disk.js";
import { setAsideIfForked } from "./directory/set-aside.js";
import { openStorage } from "./directory/storage.js";
import { assertUsable } from "./directory/usable-directory.js";
import { nestedMember } from "./directory/whose-directory.js";
import { randomHex } from "./random-hex.js";
import { checkMachine, type RestoredFile } from "./replica-options.js";
import { refuseIfLogIsNewer } from "./rewind/newer-log.js";

/** A state machine, or a function that opens one. */
export type MachineSource<Machine> =
  Machine | ((dataDir: string, tell: (fault: string) => void) => Machine | Promise<Machine>);

export interface EmbeddedStorageOptions<C, R, Q, A> {
  readonly id: number;
  readonly cluster: ClusterConfig;
  readonly dataDir: string;
  /** Takes the place of `dataDir`. */
  readonly storage: ReplicaStorage | null;
  readonly machine: MachineSource<StateMachine<C, R, Q, A>>;
  /** Null: start without one. */
  readonly restore: RestoredFile | RestoreSource | null;
  /** What to restore in place of the file. */
  readonly convertBackup?: ((backup: RestoreSource) => RestoreSource) | undefined;
  /** The option of a node, if it has several. */
  readonly shards?: number | undefined;
  /** Problems found before the start, for the operator. */
  readonly faults: readonly string[];
  /** The replica uses discovery, so it can come back without its data (G12). */
  readonly discovers?: boolean | undefined;
  /** Without it, a directory that another process has is refused at once. */
  readonly lockWait?: LockWait | undefined;
}

export function embeddedStorage<C, R, Q, A>(
  options: EmbeddedStorageOptions<C, R, Q, A>,
): OpenStorage<C, R, Q, A> {
  const { id, cluster, dataDir, machine: source } = options;
  return async (prepare, waitForDescriptors) => {
    const faults = [...options.faults];
    const tell = (fault: string) => void faults.push(fault);
    let releaseMachine = () => {};
    let isWitness = id === cluster.witness;
    const openMachine = async () => {
      if (isWitness) return new WitnessMachine();
      const path = dataDir && resolve(dataDir);
      const machine = typeof source === "function" ? await source(path, tell) : source;
      checkMachine(machine);
      releaseMachine = await claimMachine(machine, id);
      await machine.durable?.openIn?.({ dataDir: path, mustSync: true, tell, waitForDescriptors });
      return machine;
    };
    let restored: StateMachine<C, R, Q, A> | null = null;
    const restoreFrom = (disk: Disk, backup: RestoreSource, place: string) =>
      restore(disk, options.convertBackup?.(backup) ?? backup, {
        id,
        cluster,
        given: { sum: backup.sum, shards: options.shards ?? 1 },
        place,
        now: Date.now(),
        randomHex,
        openMachine,
      });
    const restoreIfNeeded = async (disk: Disk, from: NonNullable<typeof options.restore>) => {
      const credentials = "state" in from ? undefined : from.credentials;
      const isRestored = await wasRestored(disk);
      if (!isRestored && !("state" in from))
        await refuseIfLogIsNewer(from.path, { warn: () => {}, credentials });
      const isLaterStart = isRestored && (await isPrefix(from.path, tell, credentials));
      if (!isLaterStart) return withSource(from, tell, (backup, place) => restoreFrom(disk, backup, place));
      // The newest backup under a prefix keeps changing, so a later start cannot insist on it. It only looks there to
      // correct a wrong number of shards (H13), and goes on with what it has if the store cannot be reached.
      if (!(await mayCorrectShards(disk, options.shards))) return null;
      let isFetched = false;
      try {
        return await withSource(from, tell, async (backup, place) => {
          isFetched = true;
          if (await wasRestoredFrom(disk, backup.sum)) return restoreFrom(disk, backup, place);
          tell(
            `${from.path} has a newer backup than this node has restored, so the node keeps its number of shards: to change that, name the earlier backup in the option restore`,
          );
          return null;
        });
      } catch (error) {
        if (isFetched || !(error instanceof BadBackup)) throw error;
        tell(`this node goes on with the backup that it has restored before: ${error.message}`);
        return null;
      }
    };
    const prepareOrRestore = async (disk: Disk) => {
      if (options.storage === null) await assertUsable(resolve(dataDir));
      if (options.restore !== null)
        restored = await restoreIfNeeded(waitingDisk(disk, waitForDescriptors), options.restore);
      const findNested = options.storage === null ? () => nestedMember(resolve(dataDir)) : undefined;
      try {
        ({ isWitness } = await prepare(disk, findNested));
      } catch (error) {
        // Another attempt follows a full disk, so a machine stays open if it can neither be made nor opened again.
        if (typeof source === "function" || source.durable?.openIn !== undefined)
          await restored?.durable?.close();
        throw error;
      }
    };
    try {
      const open = async () => restored ?? openMachine();
      if (options.storage !== null) {
        // Nothing is locked: the program sees to it that only one replica uses its storage.
        const disk = diskOf(options.storage);
        await prepareOrRestore(disk);
        return { disk, machine: await open(), release: async () => releaseMachine(), faults };
      }
      const folder = options.discovers === true ? await setAsideIfForked(dataDir) : null;
      if (folder !== null) tell(`the data with another history than the cluster's is now in ${folder}`);
      const storage = await openStorage(dataDir, open, prepareOrRestore, options.lockWait);
      const release = () => {
        releaseMachine();
        return storage.release();
      };
      faults.push(...(storage.faults ?? []));
      return { ...storage, release, faults };
    } catch (error) {
      releaseMachine();
      throw error;
    }
  };
}

/** Opens the backup at `path` while `use` runs. Rejects with `BadBackup` if it is none. */
export function withBackup<T>(path: string, use: (backup: Backup) => Promise<T>): Promise<T> {
  return withFile(path, async (full, file) => use(await Backup.open(full, file)));
}

/** Like `withBackup`, but it may also be an SQLite file, encrypted, or in an object store. */
function withSource<T>(
  given: RestoredFile | RestoreSource,
  warn: (text: string) => void,
  use: (source: RestoreSource, place: string) => Promise<T>,
): Promise<T> {
  if ("state" in given) return use(given, given.path);
  const { path, migrations, identity, credentials } = given;
  const open = async (full: string, file: DiskFile, place: string): Promise<T> => {
    if (await isDatabase(file)) return use(await databaseFile(full, file, migrations), place);
    if (migrations === undefined) return use(await Backup.open(full, file), place);
    throw new BadBackup(`${full} is not an SQLite database: if it is a backup, leave out restore.migrations`);
  };
  return withPlainFile(
    path,
    { path: identity, option: "restore.identity", warn, credentials },
    (plain, place) => withFile(plain, (full, file) => open(full, file, place)),
  );
}

async function withFile<T>(path: string, use: (full: string, file: DiskFile) => Promise<T>): Promise<T> {
  const full = resolve(path);
  let file: DiskFile;
  try {
    file = await NodeDisk.forReading(dirname(full)).open(basename(full), false);
  } catch (error) {
    const failure = error as NodeJS.ErrnoException;
    throw new BadBackup(`the backup cannot be opened: ${failure.code}: ${fileSentence(failure, full)}`, {
      cause: error,
    });
  }
  try {
    return await use(full, file);
  } finally {
    await file.close();
  }
}

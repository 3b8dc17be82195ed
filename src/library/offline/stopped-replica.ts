// The data directory of a stopped replica. Rules: it is locked for as long as it is read, and nothing in it changes.
import { copyFile, mkdir } from "node:fs/promises";
import { join } from "node:path";
import type { Slot } from "../../paxos/terms/ballot.js";
import type { StateMachine } from "../machine/machine.js";
import { withTemporaryFile } from "../node/backup/local-files.js";
import { lockForReading } from "../node/directory/directory-lock.js";
import { NodeDisk } from "../node/directory/node-disk.js";
import { NodeClock } from "../node/node-clock.js";
import { SnapshotFiles } from "../replica/snapshots/files.js";
import { NAME as SNAPSHOT_NAME } from "../replica/snapshots/names.js";
import { executeSurviving, type SavedState, type Survival } from "../replica/startup/survivor.js";
import type { Disk } from "../wal/disk.js";
import { type ReadableLog, SurvivingLog } from "../wal/surviving-log.js";

export type AnyMachine = StateMachine<unknown, unknown, unknown, unknown>;

interface ReplayOptions extends Survival {
  /** Otherwise a damaged record that the state needs makes the replay reject with `DataDirectoryError`. */
  readonly stopsAtDamage?: boolean;
}

export interface Replayed extends SavedState {
  /** The replica knew that everything up to this slot was chosen. */
  readonly chosenUpTo: Slot;
  /** Whether everything that the replica has accepted was executed. */
  readonly isComplete: boolean;
}

export class StoppedReplica {
  readonly path: string;
  readonly disk: Disk;

  private constructor(path: string) {
    this.path = path;
    this.disk = NodeDisk.forReading(path);
  }

  /** Rejects with `DataDirectoryError` if the directory is in use. */
  static async with<T>(dataDir: string, use: (replica: StoppedReplica) => Promise<T>): Promise<T> {
    const lock = await lockForReading(dataDir);
    try {
      return await use(new StoppedReplica(dataDir));
    } finally {
      await lock.release();
    }
  }

  static withAll<T>(
    [first, ...others]: readonly string[],
    use: (replicas: StoppedReplica[]) => Promise<T>,
  ): Promise<T> {
    if (first === undefined) return use([]);
    return StoppedReplica.with(first, (replica) =>
      StoppedReplica.withAll(others, (rest) => use([replica, ...rest])),
    );
  }

  /** The replica of a shard at `path`, which is inside this directory, and so under its lock. */
  copyAt(path: string): StoppedReplica {
    return new StoppedReplica(path);
  }

  /** For a machine that does not keep its own state. Resolves with what `replay` needs as `held`. */
  loadSnapshot(machine: AnyMachine): Promise<SavedState> {
    return withTemporaryFile(async (scratch) => {
      // Opening the snapshots would tidy their directory.
      await mkdir(scratch);
      for (const name of await this.disk.list())
        if (SNAPSHOT_NAME.test(name)) await copyFile(join(this.path, name), join(scratch, name));
      const snapshots = await SnapshotFiles.open(NodeDisk.in(scratch));
      if (snapshots.newest === null) return { slot: 0, meta: new Uint8Array(0) };
      const { meta, chunks } = await snapshots.load(snapshots.newest);
      await machine.restore(chunks);
      return { slot: snapshots.newest.slot, meta };
    });
  }

  /** Executes all that the replica has accepted after the machine's state, whether it was chosen or not. */
  async replay(machine: AnyMachine, options: ReplayOptions = {}): Promise<Replayed> {
    const held = options.held ?? machine.durable?.held();
    const open = options.stopsAtDamage === true ? SurvivingLog.openUpToDamage : SurvivingLog.open;
    const log = await open(this.disk, held?.slot ?? 0, new NodeClock());
    try {
      const saved = await replayAndCommit(machine, log, options);
      const isComplete = !log.hasLostVotes && saved.slot >= log.acceptedUpTo;
      return { ...saved, chosenUpTo: log.chosenUpTo, isComplete };
    } finally {
      await log.close();
    }
  }
}

/** The commit is for machines whose snapshot is their last one. Rejects with `ReplayDiffers`. */
export async function replayAndCommit(
  machine: AnyMachine,
  log: ReadableLog,
  survival: Survival,
): Promise<SavedState> {
  const { durable } = machine;
  const { slot, meta } = await executeSurviving(machine, log, new NodeClock(), survival);
  if (durable !== undefined && durable.held().slot < slot) await durable.commit(slot, meta);
  return { slot, meta };
}

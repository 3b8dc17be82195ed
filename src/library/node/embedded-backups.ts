// The scheduled backups of a replica in an embedding program. They are plain snapshots, and their problems are faults.
import type { Replica } from "../replica/replica.js";
import { WitnessMachine } from "../replica/state/witness-machine.js";
import type { BackupMedium } from "./backup/medium.js";
import { NodeMedium } from "./backup/medium.js";
import type { BackupFormat, BackupOwner, BackupPlan } from "./backup/plan.js";
import { type BackupPorts, ScheduledBackups } from "./backup/scheduled-backups.js";
import { BackupSeries } from "./backup/series.js";
import { withBackup } from "./embedded-storage.js";

/** Reads all of it. Rejects with `BadBackup`. */
export function checkSnapshotFile(path: string, signal?: AbortSignal): Promise<{ readonly slot: number }> {
  return withBackup(path, async (backup) => {
    for await (const _ of backup.state()) signal?.throwIfAborted();
    return { slot: backup.slot };
  });
}

/** The checksums of a snapshot are new, so they also hold for a damaged file that the machine has copied into it. */
function formatOf<C, R, Q, A>(replica: Replica<C, R, Q, A>): BackupFormat {
  const { durable } = replica.machine;
  if (durable?.checkSnapshot === undefined)
    return { piecesOf: ({ lentPieces }) => lentPieces, check: checkSnapshotFile };
  return {
    async *piecesOf(snapshot) {
      yield* snapshot.lentPieces;
      // The machine's check needs its space.
      replica.releaseSnapshot(snapshot);
    },
    async check(path, signal) {
      const facts = await checkSnapshotFile(path, signal);
      await withBackup(path, (backup) => durable.checkSnapshot!(backup.state(), signal));
      return facts;
    },
  };
}

export function embeddedBackups<C, R, Q, A>(
  replica: Replica<C, R, Q, A>,
  plan: BackupPlan,
  owner: () => Pick<BackupOwner, "dataDir" | "ledger">,
  snapshot: BackupPorts["snapshot"],
  medium?: BackupMedium,
): Pick<ScheduledBackups, "alarms" | "stop"> & {
  archiveAgeMs(): number | undefined;
  lastAt(): number;
  intervalMs(): number | undefined;
} {
  let backups: ScheduledBackups | undefined;
  let isStopped = false;
  const warn = (text: string): void => replica.report(text);
  // The roster of a new witness does not list it yet.
  const isWitness = (): boolean => replica.hasMachine && replica.machine instanceof WitnessMachine;
  // Before the first command there is no snapshot, and no backup is overdue.
  const hasState = (): boolean => replica.firstDiskIds !== null && replica.status().appliedUpTo > 0;
  const begin = (): void => {
    const { id, clusterId } = replica.status();
    if (isStopped || !replica.isOpen || isWitness()) return;
    const self = { ...owner(), clusterId, diskIds: replica.firstDiskIds!, replica: id };
    const series = new BackupSeries(
      plan,
      self,
      medium ?? new NodeMedium(plan, self, formatOf(replica)),
      warn,
    );
    backups = new ScheduledBackups(plan, {
      replica,
      snapshot,
      clock: replica.clock,
      directory: () => series,
      migration: () => undefined,
      logger: {
        info: (fields, text) => replica.options.logger?.info({ replica: id, ...fields }, text),
        warn: (_, text) => warn(text),
      },
    });
  };
  const stop = async (): Promise<void> => {
    isStopped = true;
    await backups?.stop();
  };
  void replica.waiters.until(() => !replica.isOpen || isWitness() || hasState()).then(begin);
  void replica.crashed.then(stop);
  return {
    alarms: () => backups?.alarms() ?? [],
    archiveAgeMs: () => backups?.archiveAgeMs,
    lastAt: () => backups?.lastAt ?? 0,
    intervalMs: () => backups?.intervalMs,
    stop,
  };
}

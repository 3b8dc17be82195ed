// Takes a backup during the faults, and restores it into the machines of any number of shards.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { chunksOf } from "../../../src/library/node/backup/local-files.js";
import { withBackup } from "../../../src/library/node/embedded-storage.js";
import { NodeClock } from "../../../src/library/node/node-clock.js";
import { isBusy } from "../../../src/library/replica/calls/errors.js";
import { objectMachine } from "../../../src/objects/machine/object-machine.js";
import { placementGroupSource } from "../../../src/objects/shards/backups/restoring.js";
import { partOf } from "../../../src/objects/shards/host/copy-backups.js";
import { driver } from "../../../src/sqlite/machines-for-tests.js";
import { withMachine } from "../../../src/testing/machine-folder.js";
import type { PassingTime } from "../../../src/testing/passing-time.js";
import type { SomeMachine } from "../../../src/testing/some-machine.js";
import { FAULTS_MS } from "../faults.js";
import { programOf, Release } from "../program.js";
import { BackupCheck } from "./backup-check.js";
import type { ShardCluster } from "./shard-cluster.js";

const BACKUP_MS = 120_000;
/** Each lost bundle restarts a transfer, and a disk may fail during a snapshot. */
const FROM_FAULTS = /keeps being interrupted|no snapshot of the state|EIO/;

export async function backUp(cluster: ShardCluster): Promise<void> {
  const { site, time, model, workDir } = cluster;
  const { dice, log } = site;
  const isMoving = (): boolean => Boolean(cluster.placement?.moves.length);
  await log.sleep(dice.below(0.7 * FAULTS_MS));
  for (const end = log.now + 0.2 * FAULTS_MS; log.now < end && !isMoving(); ) await log.sleep(50);
  if (cluster.serving.length === 0) return;
  const { node, machine, process } = dice.pick(cluster.serving);
  const wasMoving = isMoving();
  const wasDown = cluster.serving.length < cluster.machines.length;
  const path = join(workDir, "backup");
  const check = new BackupCheck(model, log.now);
  let isOver = false;
  let isSaved = false;
  const save = async (): Promise<void> => {
    try {
      await writeFile(path, (await node.snapshot()).pieces);
      isSaved = true;
    } catch (error) {
      machine.tell(`* gets no backup: ${error}`);
      const { cause = error, message } = error as Error;
      const isFromFault = !cluster.isCalm && FROM_FAULTS.test(message);
      const hasExpired = process.life.isAlive && /has expired/.test(message);
      if (hasExpired || (!isBusy(cause) && !isFromFault)) log.violate(`backsUp: ${error}`);
    }
    isOver = true;
  };
  machine.tell("* begins a backup");
  void save();
  await time.until(() => !waitsForFiles(time) && (isOver || !process.life.isAlive), BACKUP_MS);
  if (!isSaved) return cluster.reach("a backup is interrupted");
  const shards = dice.pick([1, 2, 3, 5]);
  machine.tell(`* has a backup, for ${shards} shards`);
  if (wasMoving) cluster.reach("a backup is taken during a move");
  if (wasDown) cluster.reach("a backup is taken while a node is down");
  if (shards !== cluster.shards) cluster.reach("a backup is restored with another number of shards");
  time.standStill(restore(path, workDir, shards, check).catch(log.fail));
}

/** A backup uses real files. Time stands still meanwhile, so that a seed always gives the same run. */
function waitsForFiles(time: PassingTime): boolean {
  const isPending = (): boolean =>
    process.getActiveResourcesInfo().some((name) => /^(FS|Close)Req/.test(name));
  const finish = async (): Promise<void> => {
    while (isPending()) await setImmediate();
  };
  if (!isPending()) return false;
  time.standStill(finish());
  return true;
}

async function restore(path: string, dataDir: string, shards: number, check: BackupCheck): Promise<void> {
  const objects = programOf(Release.secondMigration, { onCommand() {}, async onEffect() {} });
  const machines = Array.from({ length: shards }, () => objectMachine({ objects, driver }));
  const options = {
    dataDir,
    shards,
    driver,
    clock: new NodeClock(),
    entries: machines[0]!.objects.ownEntries,
    hub: { warn() {} },
  };
  await withBackup(path, (backup) => placementGroupSource(backup, options).check());
  for (const [shard, machine] of machines.entries()) {
    await withMachine(
      () => machine as SomeMachine,
      async () => {
        await machine.restore(chunksOf(partOf(dataDir, shard, shards)));
        check.shard(machine.objects.store, shard, shards);
      },
    );
  }
}

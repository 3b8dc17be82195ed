// Takes a backup during the faults, and checks what a restore with any number of shards gets from it.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { isBusy } from "../../../src/library/replica/calls/errors.js";
import type { NodeSnapshot, SnapshotOptions } from "../../../src/objects/index.js";
import { demand } from "../../server/checks/answers.js";
import { FAULTS_MS } from "../faults.js";
import type { Running } from "../node-machine.js";
import type { Clients } from "../releases.js";
import { BackupCheck } from "./backup-check.js";
import { FileWork } from "./file-work.js";
import type { Saved } from "./heritage.js";
import type { ShardCluster } from "./shard-cluster.js";
import { split, withPart } from "./split-backup.js";

const BACKUP_MS = 240_000;
/** A disk may fail during a snapshot. */
const FROM_FAULTS = /no snapshot of the state|EIO/;

export type Attempt =
  | { readonly kind: "saved"; readonly caveats: NodeSnapshot["caveats"] }
  | { readonly kind: "failed"; readonly error: Error }
  /** The node has died. */
  | { readonly kind: "lost" };

/** Resolves with null if faults have prevented it. */
export async function backUp(cluster: ShardCluster, { callers, causes }: Clients): Promise<Saved | null> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("backup");
  causes.isRelaying = true;
  await log.sleep(dice.below(0.7 * FAULTS_MS));
  await cluster.waitForMove(0.2 * FAULTS_MS);
  await cluster.withAnyNode((any) => callers.startChains(any));
  await log.sleep(5 * dice.next());
  if (cluster.serving.length === 0) return null;
  const running = dice.pick(cluster.serving);
  const wasMoving = cluster.isMoving;
  const wasDown = cluster.serving.length < cluster.machines.length;
  const check = new BackupCheck(cluster.model, log.now);
  let isOver = false;
  causes.chain(() => isOver).catch(log.fail);
  if (!cluster.isCalm && dice.decide("backupStalls", 0.6)) stall(cluster, running).catch(log.fail);
  const attempt = await save(cluster, running);
  isOver = true;
  causes.isRelaying = false;
  if (attempt.kind !== "saved") {
    if (attempt.kind === "failed") checkFailure(cluster, attempt.error, running);
    cluster.reach("a backup is interrupted");
    return null;
  }
  if (wasMoving) cluster.reach("a backup is taken during a move");
  if (wasDown) cluster.reach("a backup is taken while a node is down");
  const { caveats } = attempt;
  demand(
    caveats === undefined,
    () => `backsUp: an ordinary backup has the caveats ${JSON.stringify(caveats)}`,
  );
  const saved = await restore(cluster, check, caveats);
  check.oneInstant(causes.relays);
  return saved;
}

/** A node stands still early in the backup, for longer than the shards hold their calls back. */
async function stall(cluster: ShardCluster, taker: Running): Promise<void> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("stall");
  const { life } = (dice.chance(0.5) ? taker : dice.pick(cluster.serving)).process;
  await log.sleep(dice.next() * dice.pick([2, 10]));
  life.isPaused = true;
  await log.sleep(100 + dice.below(200));
  life.resume();
}

function checkFailure({ isCalm }: ShardCluster, error: Error, { process }: Running): void {
  const { cause = error, message } = error;
  const isFromFault = !isCalm && FROM_FAULTS.test(message);
  const hasExpired = process.life.isAlive && /has expired/.test(message);
  demand(!hasExpired && (isBusy(cause) || isFromFault), () => `backsUp: ${error}`);
}

function pathOf({ workDir }: ShardCluster): string {
  return join(workDir, "backup");
}

/** Writes a node's snapshot to the cluster's one file. */
export async function save(
  cluster: ShardCluster,
  { node, machine, process }: Running,
  options?: SnapshotOptions,
): Promise<Attempt> {
  const { time } = cluster;
  let attempt: Attempt | undefined;
  const write = async (): Promise<void> => {
    try {
      const { pieces, caveats } = await node.snapshot(options);
      await writeFile(pathOf(cluster), pieces);
      attempt = { kind: "saved", caveats };
    } catch (error) {
      machine.tell(`* gets no backup: ${error}`);
      attempt = { kind: "failed", error: error as Error };
    }
  };
  machine.tell("* begins a backup");
  using files = new FileWork(time);
  void write();
  await time.until(() => files.isIdle && (attempt !== undefined || !process.life.isAlive), BACKUP_MS);
  return attempt ?? { kind: "lost" };
}

/** Splits the file that `save` has written, and checks each part. */
export function restore(
  cluster: ShardCluster,
  check: BackupCheck,
  caveats: NodeSnapshot["caveats"],
): Promise<Saved> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("restore");
  const shards = dice.choose("restoredShards", [1, 2, 3, 5]);
  log.tell("-", `the backup is restored with ${shards} shards; its caveats: ${JSON.stringify(caveats)}`);
  if (shards !== cluster.shards) cluster.reach("a backup is restored with another number of shards");
  const work = async (): Promise<Saved> => {
    const backup = await split(pathOf(cluster), cluster.workDir, shards);
    demand(
      backup.faults.length === Number(caveats !== undefined),
      () => `backsUp: the caveats are ${JSON.stringify(caveats)}, but the restore says [${backup.faults}]`,
    );
    for (const [shard, part] of backup.parts.entries())
      await withPart(part, (store) => check.shard(store, shard, shards));
    return { backup, contents: check.contents, at: log.now };
  };
  const saved = work();
  cluster.time.standStill(Promise.allSettled([saved]));
  return saved;
}

// All machines lose their power at a random moment of the faults, and the operator saves the directories of some.
// A shard that is called complete must have every command that was acknowledged. The run itself goes on undisturbed.
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { idOf, shardOf } from "../../../src/objects/machine/ids.js";
import { formOf } from "../../../src/objects/offline/copies.js";
import { ShardsMissing, type StoppedBackup, saveStopped } from "../../../src/objects/offline/save-stopped.js";
import { driver } from "../../../src/sqlite/machines-for-tests.js";
import type { Dice } from "../../dice.js";
import { demand } from "../../server/checks/answers.js";
import type { SimDisk } from "../../sim/world/disk.js";
import type { Callers } from "../callers.js";
import { stateAfter } from "../model.js";
import { isSameState } from "../object-history.js";
import { type Invocation, initialIn, KEYS, offlineProgram, Release, type State } from "../program.js";
import type { ShardCluster } from "./shard-cluster.js";
import type { ShardMachine } from "./shard-machine.js";
import { split, withPart } from "./split-backup.js";

/** What a power failure leaves of the directories that the operator finds. */
export interface Wreck {
  readonly at: number;
  readonly dataDirs: readonly string[];
  readonly hasAllNodes: boolean;
  /** The shard of each copy in them. */
  readonly copies: readonly number[];
}

/** Resolves with null if the shards are not formed by then. */
export async function takeWreck(cluster: ShardCluster): Promise<Wreck | null> {
  const dice = cluster.site.dice.fork("wreck");
  await cluster.waitForRandomMoment(dice);
  return wreckOf(cluster, dice);
}

/** In a cluster at rest that can do without a node. That node's logs lack the last calls. */
export async function saveWithNodeBehind(cluster: ShardCluster, callers: Callers): Promise<void> {
  const dice = cluster.site.dice.fork("wreck");
  const behind = dice.pick(cluster.machines);
  behind.downUntil = Number.POSITIVE_INFINITY;
  behind.stop(true);
  await Promise.all(KEYS.map((key) => callers.call(dice.pick(cluster.serving), "room", key)));
  const wreck = wreckOf(cluster, dice);
  if (wreck !== null) await checkWreck(cluster, wreck);
}

function wreckOf(cluster: ShardCluster, dice: Dice): Wreck | null {
  const { log } = cluster.site;
  const members = cluster.machines.filter(({ disk }) => disk.memory.has("genesis"));
  const share = dice.choose("shareFound", [0.5, 0.7, 1]);
  const found = members.filter(() => dice.chance(share));
  if (!cluster.hasCatalog || found.every(({ copies }) => copies.size === 0)) return null;
  log.tell("-", `a power failure would leave the directories of ${found.map(({ name }) => name)}`);
  if (cluster.isMoving) cluster.reach("stopped nodes are saved in the middle of a move");
  const dataDirs = found.map((machine) => writeDirectory(cluster, machine));
  const copies = found.flatMap((machine) => Array.from(machine.copies.values(), ({ shard }) => shard));
  return { at: log.now, dataDirs, copies, hasAllNodes: found.length === cluster.machines.length };
}

function writeDirectory({ workDir, site }: ShardCluster, machine: ShardMachine): string {
  const root = join(workDir, "wreck");
  const write = (path: string, bytes: Uint8Array): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), bytes);
  };
  const writeDisk = (folder: string, { memory }: SimDisk): void => {
    const { disk } = memory.crashImage(site.dice.fork(`wreck of ${folder}`));
    for (const name of disk.names()) write(join(folder, name), disk.bytesOf(name));
  };
  writeDisk(machine.name, machine.disk);
  for (const [folder, { disk, database }] of machine.copies) {
    writeDisk(folder, disk);
    for (const [name, bytes] of database.syncedFiles) if (bytes !== null) write(join(folder, name), bytes);
  }
  return join(root, machine.name);
}

/** It works with real files, so time stands still. */
export function checkWreck(cluster: ShardCluster, wreck: Wreck): Promise<void> {
  const checked = saveAndCheck(cluster, wreck);
  cluster.time.standStill(Promise.allSettled([checked]));
  return checked;
}

async function saveAndCheck(
  cluster: ShardCluster,
  { at, dataDirs, hasAllNodes, copies }: Wreck,
): Promise<void> {
  const { workDir, model, isCalm } = cluster;
  // Their first copies were not durable yet. `synod snapshot save` refuses such directories.
  if ((await Promise.all(dataDirs.map(formOf))).every((form) => form === null)) return;
  const file = join(workDir, "wreck", "backup");
  const objects = offlineProgram();
  let saved: StoppedBackup;
  try {
    const warn = (text: string): void => demand(!isCalm, () => `savesStopped: ${text}`);
    saved = await saveStopped(file, { dataDirs, objects, driver, allowsMissing: true, warn });
  } catch (error) {
    // The only copies that were found have just been created.
    if (error instanceof ShardsMissing && !hasAllNodes) return;
    throw error;
  }
  demand(
    saved.caveats === null || !isCalm || !hasAllNodes,
    () => `savesStopped: all directories are there, but the caveats are ${JSON.stringify(saved.caveats)}`,
  );
  cluster.reach(
    saved.caveats === null ? "stopped nodes are saved completely" : "stopped nodes are saved with caveats",
  );
  // Usually even a single copy has everything, but only by luck.
  for (const [shard, one] of saved.shards.entries()) {
    const count = copies.filter((other) => other === shard).length;
    demand(
      !one?.isConfirmed || 2 * count >= cluster.copies,
      () => `savesStopped: shard ${shard} is called complete with ${count} copies`,
    );
  }

  const { parts } = await split(file, join(workDir, "wreck"), 1);
  await withPart(parts[0]!, (store) => {
    for (const key of KEYS) {
      const id = idOf("room", key);
      const shard = saved.shards[shardOf(id, cluster.shards)];
      if (!shard) continue;
      // The logs may end with commands that the run never chose, so the known state may be one on the way there.
      const isOwn = (one: Invocation): boolean => one.type === "room" && one.key === key;
      const last = (store.get(id)?.state as State | undefined) ?? initialIn(Release.first);
      const states = [...statesLeadingTo(last, cluster.runs.uncounted.filter(isOwn))];
      const { history } = model.object("room", key);
      const least = shard.isConfirmed ? history.seenBy(at) : 0;
      demand(
        states.some((state) => history.hasFrom(least, state)),
        () =>
          `savesStopped: ${history.name} went through ${JSON.stringify(states)}, but none is from position ${least} on`,
      );
    }
  });
}

/** `last`, and the states from which some of `runs` lead to it. */
function statesLeadingTo(last: State, runs: readonly Invocation[]): Set<State> {
  const states = new Set([last]);
  // The set grows meanwhile.
  for (const state of states)
    for (const run of runs) if (isSameState(stateAfter(run), state)) states.add(run.before);
  return states;
}

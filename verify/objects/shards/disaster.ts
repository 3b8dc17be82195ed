// A shard loses its majority for good, or all of its copies. Whatever survives must be saved, and the rest named.
import { isDeepStrictEqual } from "node:util";
import { idOf, shardOf } from "../../../src/objects/machine/ids.js";
import { demand } from "../../server/checks/answers.js";
import { KEYS, type TypeName } from "../program.js";
import type { Clients } from "../releases.js";
import { BackupCheck } from "./backup-check.js";
import { restore, save } from "./backups.js";
import type { Saved } from "./heritage.js";
import type { ShardCluster } from "./shard-cluster.js";
import type { ShardMachine } from "./shard-machine.js";

/** Enough for every leader without a majority to step down, and for the others to be replaced. */
const NOTICED_MS = 4000;

/** The cluster must be whole, and is of no use afterwards. */
export async function loseMajority(cluster: ShardCluster, { callers, causes }: Clients): Promise<Saved> {
  const { site, copies, model } = cluster;
  const { log } = site;
  const dice = site.dice.fork("disaster");
  const holders = cluster.holdersOf(shardOf(idOf("room", dice.pick(KEYS)), cluster.shards));
  const losesAll = cluster.machines.length > copies && (copies === 1 || dice.decide("losesAllCopies", 0.25));
  const doomed = losesAll ? holders : holders.slice(0, Math.ceil(copies / 2));
  log.tell("-", `trial: ${doomed.map(({ name }) => name)} are destroyed`);
  causes.isRelaying = true;
  await Promise.all(KEYS.map((key) => callers.call(dice.pick(cluster.serving), "room", key)));
  causes.chain(() => cluster.isHealing).catch(log.fail);
  await log.sleep(dice.below(30));
  cluster.isHealing = true;
  for (const machine of doomed) {
    machine.stop(true);
    machine.isGone = true;
  }
  const { machines: survivors } = cluster;
  const shards = Array.from({ length: cluster.shards }, (_, shard) => shard);
  const missing = shards.filter((shard) => cluster.holdersOf(shard).length === 0);
  const stale = shards.filter(
    (shard) => !missing.includes(shard) && 2 * cluster.holdersOf(shard).length <= copies,
  );
  const taker = dice.pick(survivors);
  await log.sleep(NOTICED_MS);
  await checkRefusal(cluster, taker);
  if (dice.decide("survivorsRestart", 0.5)) {
    for (const machine of survivors) machine.stop(false);
    for (const machine of survivors) machine.start();
    cluster.reach("the survivors of a lost majority are restarted before they are saved");
  }

  const check = new BackupCheck(model, log.now);
  const attempt = await save(cluster, taker.running!, { local: true });
  demand(
    attempt.kind === "saved",
    () =>
      `savesSurvivors: nothing is saved: ${attempt.kind === "failed" ? attempt.error : "the node has stopped"}`,
  );
  const caveats = attempt.kind === "saved" ? attempt.caveats : undefined;
  demand(
    isDeepStrictEqual(caveats?.missing, missing) && stale.every((shard) => caveats?.stale.includes(shard)),
    () =>
      `savesSurvivors: [${missing}] are gone and [${stale}] lack a majority, not ${JSON.stringify(caveats)}`,
  );
  const shardOfObject = (type: TypeName, key: string): number => shardOf(idOf(type, key), cluster.shards);
  for (const key of KEYS) {
    for (const type of ["room", "cart"] as const) {
      const shard = shardOfObject(type, key);
      if (missing.includes(shard) || caveats?.stale.includes(shard)) check.expectAtLeast(type, key, 0);
    }
    if (stale.includes(shardOfObject("room", key)))
      check.expectAtLeast("room", key, await newestSurviving(cluster, key));
  }
  if (stale.length > 0) cluster.reach("a shard without a majority is saved");
  if (missing.length > 0) cluster.reach("the other shards are saved when one has no copy left");
  return restore(cluster, check, caveats);
}

/** A script must not overwrite a good backup with a worse one. */
async function checkRefusal(cluster: ShardCluster, taker: ShardMachine): Promise<void> {
  const attempt = await save(cluster, taker.running!);
  const told = attempt.kind === "failed" ? attempt.error.message : attempt.kind;
  demand(
    told.includes("snapshot({ local: true })"),
    () => `savesSurvivors: an ordinary backup says: ${told}`,
  );
}

/** The latest position in a room's history that any copy of its shard has. */
async function newestSurviving(cluster: ShardCluster, key: string): Promise<number> {
  const { history } = cluster.model.object("room", key);
  let newest = 0;
  for (const { running } of cluster.holdersOf(shardOf(idOf("room", key), cluster.shards))) {
    const answer = await running!.node.objects.room!.get(key).queries.state(undefined, { local: true });
    newest = Math.max(newest, history.find("savesSurvivors: a survivor", answer, 0));
  }
  return newest;
}

// One seeded run with shards: as with one group, while nodes come and go. After the faults, every shard must have all
// its copies again, evenly placed. If the run has made a backup, a second cluster may start from that.

import { rm } from "node:fs/promises";
import { Dice } from "../../dice.js";
import { trace } from "../../search/current-run.js";
import { Callers } from "../callers.js";
import { developCarelessly } from "../careless/developer.js";
import { Causes } from "../causes.js";
import { crashAfterEffect, injectFault, setWrongYear } from "../faults.js";
import { cancelSome, retrySetAside } from "../pending-work.js";
import { Readers } from "../readers.js";
import { drawFirstRelease, drawReleases, finishReleases, rollOut } from "../releases.js";
import { checkAtRest, type Outcome, runIn, sendRequests } from "../run.js";
import { injectSlowCommand } from "../slow-commands.js";
import { backUp } from "./backups.js";
import { loseMajority } from "./disaster.js";
import { type Heritage, inherit } from "./heritage.js";
import { foundWithWrongOptions, restartWithWrongOptions } from "./operator.js";
import { ShardCluster } from "./shard-cluster.js";
import {
  changeNodes,
  checkUpgraded,
  injectShardFault,
  keepNodes,
  loseDataInMove,
  upgradeWithMoves,
} from "./shard-faults.js";
import { checkWreck, takeWreck } from "./stopped-nodes.js";
import { tryAtRest } from "./trials.js";

export async function runShards(seed: number): Promise<Outcome> {
  const dice = new Dice(seed);
  const cluster = new ShardCluster(dice);
  const { heritage, ...first } = await runCluster(cluster, null);
  // A node with one shard is not of this search.
  if (heritage === null || [1, cluster.shards].includes(heritage.backup.parts.length)) return first;
  if (first.failure !== null || !dice.fork("sequel").decide("startsFromBackup", 0.7)) return first;
  trace?.("a new cluster starts from the backup");
  const second = await runCluster(new ShardCluster(dice.fork("restored cluster"), heritage.backup), heritage);
  return { failure: second.failure, reached: new Set([...first.reached, ...second.reached]) };
}

async function runCluster(
  cluster: ShardCluster,
  inherited: Heritage | null,
): Promise<Outcome & { readonly heritage: Heritage | null }> {
  let heritage: Heritage | null = null;
  const outcome = await runIn(cluster, async () => {
    heritage = await play(cluster, inherited);
  }).finally(() => rm(cluster.workDir, { recursive: true }));
  return { ...outcome, heritage };
}

/** Resolves with the last backup, if there was one. */
async function play(cluster: ShardCluster, inherited: Heritage | null): Promise<Heritage | null> {
  const { site, shards, copies, zones, replaceAfterMs, isCalm, windowBytes } = cluster;
  const { log, settings } = site;
  const dice = site.dice.fork("plan");
  const { size, discovers, leaderLeaseMs, versions } = settings;
  const first = inherited?.release ?? drawFirstRelease(site);
  const releases =
    !isCalm && dice.decide("hasReleases", 0.4)
      ? drawReleases(site, first)
      : { first, during: [], last: first };
  const callers = new Callers(cluster);
  const clients = { callers, causes: new Causes(cluster, callers) };
  if (inherited !== null) await inherit(cluster, clients, inherited);
  log.tell(
    "-",
    JSON.stringify({
      size,
      shards,
      copies,
      zones,
      replaceAfterMs,
      isCalm,
      windowBytes,
      discovers,
      leaderLeaseMs,
      versions,
      releases,
    }),
  );
  if (discovers && zones && leaderLeaseMs) cluster.reach("a cluster has discovery, zones and a leader lease");
  for (let i = 0; i < size; i += 1) cluster.add(first);
  // The backup has been split for the right number of shards only.
  if (inherited === null && !isCalm && dice.decide("hasWrongFounder", 0.1))
    foundWithWrongOptions(cluster).catch(log.fail);
  for (const forEver of [cluster.supervise(), cluster.watchPlacement(), keepNodes(cluster)])
    forEver.catch(log.fail);
  if (dice.decide("startsWhole", 0.8)) await cluster.whole();

  const aimed = site.dice.fork("aimed faults");
  const comparesClocks = copies > 1;
  const readers = new Readers(cluster);
  const faults = (count: number, inject: (cluster: ShardCluster) => Promise<void>): Promise<void>[] =>
    Array.from({ length: isCalm ? 0 : count }, () => inject(cluster));
  const [backup, wreck] = await Promise.all([
    dice.decide("backsUp", 0.4) ? backUp(cluster, clients) : null,
    dice.decide("savesStopped", 0.25) ? takeWreck(cluster) : null,
    ...[sendRequests(cluster, readers, callers), rollOut(cluster, releases), changeNodes(cluster)],
    ...faults(dice.choose("faults", [1, 2, 3, 4, 5]), injectFault),
    ...faults(dice.choose("shardFaults", [1, 2, 3]), injectShardFault),
    ...faults(1, upgradeWithMoves),
    !isCalm && dice.decide("hasWrongRestart", 0.2) && restartWithWrongOptions(cluster),
    dice.decide("cancelsWork", 0.4) && cancelSome(cluster),
    !isCalm && dice.decide("hasSlowCommand", 0.2) && injectSlowCommand(cluster, callers),
    comparesClocks && dice.decide("hasWrongYear", 0.3) && setWrongYear(cluster),
    !isCalm && aimed.decide("crashesAfterEffect", 0.05) && crashAfterEffect(cluster),
    !isCalm && aimed.decide("losesDataInMove", 0.05) && loseDataInMove(cluster),
  ]);
  if (wreck !== null) await checkWreck(cluster, wreck);
  log.tell("-", "the faults end");
  retrySetAside(cluster).catch(log.fail);
  await finishReleases(cluster, releases, clients);
  await checkAtRest(cluster, readers);
  await cluster.whole();
  await checkUpgraded(cluster);
  const release = releases.last;
  // A backup needs a survivor.
  if (!isCalm && dice.decide("losesMajority", 0.12) && cluster.machines.length > 1)
    return { ...(await loseMajority(cluster, clients)), ...clients, release };
  if (!isCalm && dice.decide("hasStory", 0.3)) await developCarelessly(cluster);
  await tryAtRest(cluster, callers);
  return backup && { ...backup, ...clients, release };
}

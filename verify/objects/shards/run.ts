// One seeded run with shards: as with one group, while nodes come and go. After the faults, every shard must have all
// its copies again, evenly placed.
import { rm } from "node:fs/promises";
import { SINCE } from "../../../src/base/protocol-versions.js";
import { Callers } from "../callers.js";
import { injectFault, rollOut, setWrongYear } from "../faults.js";
import { Release } from "../program.js";
import { Readers } from "../readers.js";
import { checkAtRest, drawReleases, type Outcome, runIn, sendRequests } from "../run.js";
import { backUp } from "./backups.js";
import { foundWithWrongOptions, restartWithWrongOptions } from "./operator.js";
import { ShardCluster } from "./shard-cluster.js";
import { changeNodes, checkUpgraded, injectShardFault, keepNodes, upgradeSynod } from "./shard-faults.js";
import { tryAtRest } from "./trials.js";

export function runShards(seed: number, trace?: (line: string) => void): Promise<Outcome> {
  const cluster = new ShardCluster(seed, trace);
  return runIn(cluster, play).finally(() => rm(cluster.workDir, { recursive: true }));
}

async function play(cluster: ShardCluster): Promise<void> {
  const { site, shards, copies, zones, replaceAfterMs, isCalm, windowBytes } = cluster;
  const { dice, log, settings } = site;
  const { size, discovers, leaderLeaseMs } = settings;
  const releases = !isCalm && dice.chance(0.4) ? drawReleases(dice) : [];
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
      releases,
    }),
  );
  if (discovers && zones && leaderLeaseMs) cluster.reach("a cluster has discovery, zones and a leader lease");
  for (let i = 0; i < size; i += 1) cluster.add(Release.first);
  if (!isCalm && dice.chance(0.1)) foundWithWrongOptions(cluster).catch(log.fail);
  for (const forEver of [cluster.supervise(), cluster.watchPlacement(), keepNodes(cluster)])
    forEver.catch(log.fail);
  if (dice.chance(0.8)) await cluster.whole();

  const comparesClocks = copies > 1 && settings.versions[0] >= SINCE.clusterTime;
  const readers = new Readers(cluster);
  const callers = new Callers(cluster);
  const faults = (most: number, inject: (cluster: ShardCluster) => Promise<void>): Promise<void>[] =>
    Array.from({ length: isCalm ? 0 : 1 + dice.below(most) }, () => inject(cluster));
  await Promise.all([
    ...[sendRequests(cluster, readers, callers), rollOut(cluster, releases), changeNodes(cluster)],
    ...[...faults(5, injectFault), ...faults(3, injectShardFault), ...faults(1, upgradeSynod)],
    !isCalm && dice.chance(0.2) && restartWithWrongOptions(cluster),
    dice.chance(0.4) && backUp(cluster),
    comparesClocks && dice.chance(0.3) && setWrongYear(cluster),
  ]);
  await checkAtRest(cluster, readers);
  await cluster.whole();
  await checkUpgraded(cluster);
  await tryAtRest(cluster, callers);
}

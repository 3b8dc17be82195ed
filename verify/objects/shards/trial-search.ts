// The search `shard-trials`: only the trial with which a run of `shards` ends, on a new cluster. Each of those long
// runs draws one trial of many, so a campaign of them tries each only a few times.

import { rm } from "node:fs/promises";
import type { Search } from "../../search/search.js";
import { LASTING_FAULTS } from "../../server/situations.js";
import { Callers } from "../callers.js";
import { KEYS, Release } from "../program.js";
import { deployUnderWatches } from "../releases.js";
import { runIn } from "../run.js";
import type { Situation } from "../situations.js";
import { ShardCluster } from "./shard-cluster.js";
import { keepNodes } from "./shard-faults.js";
import { tryAtRest } from "./trials.js";

export const search: Search = {
  situations: [
    ...LASTING_FAULTS,
    "a leader's disk fills up while its shard serves",
    "a leader stops while a follower's disk is full",
    "a zone is lost for good",
  ] satisfies Situation[],
  fullCampaign: 300,
  run(seed) {
    const cluster = new ShardCluster(seed);
    return runIn(cluster, play).finally(() => rm(cluster.workDir, { recursive: true }));
  },
};

async function play(cluster: ShardCluster): Promise<void> {
  const { site, shards, copies, zones } = cluster;
  const { dice, log, settings } = site;
  log.tell("-", JSON.stringify({ size: settings.size, shards, copies, zones }));
  const callers = new Callers(cluster);
  for (let i = 0; i < settings.size; i += 1) cluster.add(Release.first);
  for (const forEver of [cluster.supervise(), cluster.watchPlacement(), keepNodes(cluster)])
    forEver.catch(log.fail);
  await cluster.whole();
  if (!cluster.isCalm && dice.chance(0.1))
    return deployUnderWatches(cluster, dice.pick([Release.withCarts, Release.corrected]));
  await Promise.all(KEYS.map((key) => callers.call(dice.pick(cluster.serving), "room", key)));
  await tryAtRest(cluster, callers);
}

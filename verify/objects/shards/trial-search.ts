// The search `shard-trials`: only the trial with which a run of `shards` ends, on a new cluster. Each of those long
// runs draws one trial of many, so a campaign of them tries each only a few times. Some runs take another single part.
//
// In place of a trial, some runs deploy a release under open watches, change the nodes, drain a node onto slow disks,
// upgrade Synod, lose a majority, or save stopped nodes of which one is behind.

import { rm } from "node:fs/promises";
import { Dice } from "../../dice.js";
import type { Search } from "../../search/search.js";
import { LASTING_FAULTS } from "../../world/situations.js";
import { Callers } from "../callers.js";
import { Causes } from "../causes.js";
import { KEYS, Release } from "../program.js";
import { deployUnderWatches } from "../releases.js";
import { runIn } from "../run.js";
import type { Situation } from "../situations.js";
import { loseMajority } from "./disaster.js";
import { SLOW_COPIES } from "./operator.js";
import { TRIAL_SCENARIOS } from "./scenarios.js";
import { ShardCluster } from "./shard-cluster.js";
import { changeNodes, checkUpgraded, drain, keepNodes, upgradeWithMoves } from "./shard-faults.js";
import { saveWithNodeBehind } from "./stopped-nodes.js";
import { tryAtRest } from "./trials.js";

/** Longer than a copy waits for its removal to be confirmed. */
const SLOW_DRAIN_MS = 4000;

export const search: Search = {
  situations: [
    ...LASTING_FAULTS,
    "a leader's disk fills up while its shard serves",
    "a leader stops while a follower's disk is full",
    "a zone is lost for good",
  ] satisfies Situation[],
  scenarios: TRIAL_SCENARIOS,
  fullCampaign: 70,
  run(seed) {
    const cluster = new ShardCluster(new Dice(seed));
    return runIn(cluster, play).finally(() => rm(cluster.workDir, { recursive: true }));
  },
};

async function play(cluster: ShardCluster): Promise<void> {
  const { site, shards, copies, zones } = cluster;
  const { log, settings } = site;
  const dice = site.dice.fork("plan");
  log.tell("-", JSON.stringify({ size: settings.size, shards, copies, zones }));
  const callers = new Callers(cluster);
  for (let i = 0; i < settings.size; i += 1) cluster.add(Release.first);
  for (const forEver of [cluster.supervise(), cluster.watchPlacement(), keepNodes(cluster)])
    forEver.catch(log.fail);
  await cluster.whole();
  const [oldVersion, newVersion] = settings.versions;
  const part = dice.chooseWeighted("part", {
    trial: 45,
    slowDrain: settings.size > copies ? 1 : 0,
    stoppedNodes: !cluster.isCalm && cluster.hasSpareCopy ? 1 : 0,
    changes: 1,
    deploy: cluster.isCalm ? 0 : 5,
    disaster: cluster.isCalm ? 0 : 1,
    upgrade: cluster.isCalm || oldVersion === newVersion ? 0 : 1,
  });
  if (part === "deploy")
    return deployUnderWatches(cluster, dice.pick([Release.withCarts, Release.corrected]));
  await Promise.all(KEYS.map((key) => callers.call(dice.pick(cluster.serving), "room", key)));
  const parts = {
    trial: () => tryAtRest(cluster, callers),
    changes: () => healsAfter(cluster, changeNodes),
    slowDrain: () => healsAfter(cluster, drainSlowly),
    upgrade: () => healsAfter(cluster, upgradeWithMoves),
    disaster: () => loseMajority(cluster, { callers, causes: new Causes(cluster, callers) }),
    stoppedNodes: () => saveWithNodeBehind(cluster, callers),
  };
  await parts[part]();
}

async function healsAfter(
  cluster: ShardCluster,
  change: (cluster: ShardCluster) => Promise<void>,
): Promise<void> {
  await change(cluster);
  await cluster.whole();
  await checkUpgraded(cluster);
}

/** The old copies must stay, however long the new ones take. */
async function drainSlowly(cluster: ShardCluster): Promise<void> {
  const { site, machines } = cluster;
  for (const machine of machines) machine.slownessOfNewCopies = SLOW_COPIES;
  const speedUpLater = async (): Promise<void> => {
    await site.log.sleep(SLOW_DRAIN_MS);
    for (const machine of machines) {
      machine.slownessOfNewCopies = undefined;
      machine.speedUpCopies();
    }
  };
  await Promise.all([drain(cluster, site.dice.fork("trial").pick(cluster.holdersOf(0))), speedUpLater()]);
}

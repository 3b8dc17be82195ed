// Runs must be repeatable, even with the real files of a backup. `npm run sim -- shards` has the campaign.

import assert from "node:assert/strict";
import { rm } from "node:fs/promises";
import { test } from "node:test";
import { Dice } from "../../dice.js";
import { inScenario } from "../../scenario.js";
import { traceOf } from "../../search/current-run.js";
import { SimDisk } from "../../sim/world/disk.js";
import { Database } from "../database.js";
import { Release } from "../program.js";
import { runIn } from "../run.js";
import { runShards } from "./run.js";
import { SMALL } from "./scenarios.js";
import { ShardCluster } from "./shard-cluster.js";

test("a seed gives the same run every time", async () => {
  const withBackup = { ...SMALL, backsUp: true, startsFromBackup: false, hasStory: false };
  const run = (): Promise<string[]> => traceOf(() => inScenario(withBackup, () => runShards(10)));
  assert.deepEqual(await run(), await run());
});

test("a copy that has started twice with an empty folder is replaced", async (t) => {
  const cluster = await inScenario(SMALL, () => new ShardCluster(new Dice(2)));
  t.after(() => rm(cluster.workDir, { recursive: true }));
  const { site, time } = cluster;
  const scenario = async (): Promise<void> => {
    assert.equal(cluster.copies, 3);
    for (let i = 0; i < site.settings.size; i += 1) cluster.add(Release.first);
    cluster.supervise().catch(site.log.fail);
    await cluster.whole();
    const [machine] = cluster.holdersOf(0);
    const [path, copy] = [...machine!.copies].find(([, { shard }]) => shard === 0)!;
    cluster.isHealing = true;
    machine!.stop(true);
    const disk = new SimDisk(site.dice, () => {}, site.log.queue);
    machine!.copies.set(path, { ...copy, disk, database: new Database(site, time, site.dice) });
    await cluster.until(
      () => !machine!.copies.has(path),
      () => "the second folder stays",
    );
    await cluster.whole();
  };
  const trace = await traceOf(() => runIn(cluster, scenario));
  assert.match(trace.join("\n"), /shard 0: deleting .* so it can never vote/);
});

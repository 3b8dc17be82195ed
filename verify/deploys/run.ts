// One seeded run: a cluster with drawn features takes deposits, and between those suffers a few ordinary mistakes.
import { injects } from "../search/current-run.js";
import { restoreCarelessly } from "../world/restoring-operator.js";
import { Developer } from "./deploy.js";
import { restoredLedger } from "./restored-ledger.js";
import type { Situation } from "./situations.js";
import { World } from "./world.js";
import { setWrongClock } from "./wrong-clock.js";

const MISTAKES = 3;

export interface Outcome {
  readonly failure: Error | null;
  readonly reached: Set<Situation>;
}

export async function runDeploys(seed: number): Promise<Outcome> {
  const world = new World(seed);
  const { log } = world.site;
  await log.play(() => play(world));
  for (const machine of world.machines) machine.stop(false);
  if (log.violation !== null) return { failure: new Error(log.violation), reached: world.reached };
  const restored = await restoreCarelessly(seed, restoredLedger);
  return { failure: null, reached: new Set([...world.reached, ...restored]) };
}

async function play(world: World): Promise<void> {
  const { dice, log, settings } = world.site;
  const { size, discovers, witness, leaderLeaseMs } = settings;
  log.tell("-", JSON.stringify({ size, discovers, witness, leaderLeaseMs }));
  const developer = new Developer(world);
  for (const machine of world.machines) machine.start();
  await world.until(() => world.isWell, "progress: the cluster does not form");
  for (let count = 0; count < MISTAKES; count += 1) {
    await Promise.all(world.running.map((ledger) => ledger.ready()));
    const isDeploy = dice.chance(0.7);
    if (!injects(isDeploy ? "a deploy" : "a wrong clock")) continue;
    if (isDeploy && size >= 3 && dice.chance(0.3)) await developer.stopOne();
    await world.depositFor(dice.below(1500));
    await log.sleep(dice.below(dice.pick([100, 1500])));
    await developer.settle();
    if (isDeploy) await developer.deploy();
    else await setWrongClock(world);
  }
  await developer.settle();
}

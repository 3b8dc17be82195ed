// How the cluster of a run forms: all first replicas meet. Sometimes an operator starts one replica with different
// settings. The others refuse it (G1, F7) until its empty directory is deleted and it starts with the right settings.

import type { ClusterConfig } from "../../../src/paxos/cluster/genesis.js";
import { streamOf } from "../../dice.js";
import type { World } from "./world.js";

const FORMING_MS = 10_000;
const MISTAKES = 0.1;
/** How long the operator needs to correct the settings; faults begin after one second. */
const CORRECTED_MS = 300;

const WRONG: readonly Partial<ClusterConfig>[] = [
  { alpha: 7 },
  { digestInterval: 7 },
  { token: "of another cluster" },
];

/** Returns whether every replica has joined and knows the leader. */
export async function form(world: World): Promise<boolean> {
  const random = streamOf(world.options.seed, "forming");
  const mistaken = random.next() < MISTAKES ? world.host(1 + random.below(world.founders.length)) : null;
  const founders = world.founders.map((id) => world.host(id));
  for (const host of founders) {
    host.start(host === mistaken ? WRONG[random.below(WRONG.length)] : {});
  }
  if (mistaken !== null) {
    await world.run(CORRECTED_MS * random.next());
    world.tell(mistaken.id, "was started with other settings than the others, and starts anew");
    mistaken.kill();
    mistaken.disk.wipe();
    mistaken.start();
  }
  const isFormed = () => founders.every(({ core }) => core !== null && core.leader !== 0);
  await world.run(FORMING_MS, isFormed);
  return isFormed();
}

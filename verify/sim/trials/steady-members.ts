// A request for other members outlives the faults: it is sent again until its timeout. The probes need to know who
// votes, so they wait until the last request has had its effect.
import { stopRemoved } from "../faults/member-changes.js";
import type { HealedCore } from "./healed-core.js";
import { endsChanges } from "./progress.js";

/** Two request timeouts by a slow clock. A request that is still open then was made by a process that has died. */
const REQUEST_MS = 7500;
/** The same limit as for any healed core. */
const STEADY_MS = 10_000;
/** The leader looks for its next step every 200 ms. */
const NEXT_STEP_MS = 300;

export async function awaitSteadyMembers(core: HealedCore): Promise<void> {
  const { world } = core;
  if (!world.changesMembers) return;
  await core.until(world.queue.now + REQUEST_MS, () => world.openMemberRequests === 0);
  const newcomers = world.ids.filter((id) => !core.ids.includes(id) && world.host(id).isUp);
  core.ids = [...core.ids, ...newcomers];
  world.healNetwork(core.ids);
  if (!(await endsChanges(core, world.queue.now + STEADY_MS, true))) return;
  await core.until(world.queue.now + NEXT_STEP_MS, () => false);
  stopRemoved(world);
  await core.levelAgain("changes of members", STEADY_MS);
}

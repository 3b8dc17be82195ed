// The first demand on a healed core whose states were corrupted: it must notice, and replicas outside the majority must
// take over the majority's state (C1). Fenced replicas serve no clients meanwhile and cannot lead.

import { dividedAfter } from "../observer/told-digests.js";
import type { HealedCore } from "./healed-core.js";

/**
 * Enough time to elect a leader and catch up, with digests every 16 slots and two requests for a snapshot per second.
 */
const SETTLED_MS = 15_000;
/** If no majority has had the same state for this long, none ever will. */
const DIVIDED_MS = 5_000;
/** Time between two rounds of operations, each of which uses at least one slot. */
const ROUND_MS = 100;

export async function settleStates(core: HealedCore): Promise<void> {
  const { world } = core;
  // Earlier digests do not count: a replica may have lost its state since then and be executing all commands again.
  const from = world.ghost.visibleUpTo + 1;
  const ids = core.holders.map(({ id }) => id);
  const isSettled = () => world.rot.isOver(ids, from) && fenced(core).length === 0;
  const end = world.queue.now + SETTLED_MS;
  let since = world.queue.now;
  while (!isSettled() && world.queue.now < end && !core.isOver) {
    if (dividedAfter(world.ghost) === 0) since = world.queue.now;
    else if (world.queue.now > since + DIVIDED_MS) break;
    core.forgetOthers();
    core.put(core.holders.filter(({ isUp }) => isUp));
    await core.until(world.queue.now + ROUND_MS, () => false);
  }
  if (isSettled()) return;
  core.fail(`states that have rotted stay different, fenced are ${fenced(core)}: ${core.levels}`);
}

function fenced({ hosts }: HealedCore): number[] {
  return hosts.filter(({ replica }) => replica?.status().isFenced === true).map(({ id }) => id);
}

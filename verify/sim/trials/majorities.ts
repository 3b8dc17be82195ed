// The probes count on majorities, but a run with leader leases may have left other quorums.
import { quorumName } from "../../../src/paxos/terms/membership.js";
import type { HealedCore } from "./healed-core.js";

/** Longer than the timeout of a request, by a slow clock. */
const CHANGE_MS = 8000;

export async function restoreMajorities(core: HealedCore): Promise<void> {
  const { world } = core;
  await core.until(world.queue.now + CHANGE_MS, () => world.openMemberRequests === 0);
  if (core.isOver || quorumName(world.ghost.memberships.newest.membership) === "majority") return;
  const asked = core.holders[0]!;
  let told = "no answer";
  core.follow(asked, asked.replica!.changeQuorums({}), (error) => {
    told = error;
  });
  const what = () => `quorums do not become majorities: ${told}; ${core.levels}`;
  const isDone = await core.demand(world.queue.now + CHANGE_MS, () => told === "", what);
  if (isDone) await core.levelAgain("majorities", CHANGE_MS);
}

// Leader leases in a run: their terms, and clocks that use all the drift that these allow.

import type { Random } from "../../../src/base/random.js";
import { keptMs } from "../../../src/paxos/terms/lease-terms.js";
import { streamOf } from "../../dice.js";
import type { World } from "./world.js";

/** How far clocks are off: as far as the fault `clock drift` goes, and as the tightest bound allows. */
const SKEW = 0.2;
const BOUNDS = [0.2, 0.2, 0.2, 0.3] as const;
/** Mostly below T, after which a leader that is cut off steps down anyway. */
const LENGTHS = [100, 200, 300, 400, 400, 900] as const;
const OFF_CHANCE = 0.15;

/** Call this before the replicas start. */
export function skewClocks(world: World): void {
  const random = streamOf(world.options.seed, "leader lease");
  for (const host of world.hosts.values()) host.clockRate = random.next() < 0.5 ? 1 - SKEW : 1 + SKEW;
}

/** Asks any replica for other terms. Returns false if none is running. */
export function changeLease(world: World, random: Random, mayEnd: boolean): boolean {
  const running = [...world.hosts.values()].filter(({ core }) => core !== null);
  if (running.length === 0) return false;
  const ms = mayEnd && random.next() < OFF_CHANCE ? 0 : LENGTHS[random.below(LENGTHS.length)]!;
  const terms = { ms, drift: BOUNDS[random.below(BOUNDS.length)]! };
  world.longestGrantMs = Math.max(world.longestGrantMs, keptMs(terms) / (1 - SKEW));
  const { replica } = running[random.below(running.length)]!;
  request(world, "the leader lease changes", replica!.changeLeaderLease(terms));
  return true;
}

/** Follows an operator's request, which may fail. */
export function request(world: World, what: string, outcome: Promise<void>): void {
  world.openMemberRequests += 1;
  const ended = (text: string) => {
    world.openMemberRequests -= 1;
    world.reach(text);
  };
  outcome.then(
    () => ended(what),
    (error: Error & { code?: string }) => {
      if (error.code === undefined) world.violate(error);
      ended(`${what}: ${error.code}`);
    },
  );
}

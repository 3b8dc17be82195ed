// Shrinks a seed that fails: leaves out fewer and fewer of its faults at a time, as long as the same invariant breaks.
// A run takes another course after a fault that is left out, so some that remain may have no part in the failure.

import { inScenario } from "../scenario.js";
import { invariantOf } from "../sim/runs/shrink.js";
import { optionsForSeed } from "./campaign-summary.js";
import type { Search, ShrinkOrder, Shrunk } from "./search.js";
import { scenarioFor, trySeed } from "./try-seed.js";

export async function shrinkSeed(search: Search, order: ShrinkOrder): Promise<Shrunk> {
  const { seed, scenario, seconds } = order;
  if (search.shrink !== undefined)
    return inScenario(scenarioFor(search, seed, scenario), () => search.shrink!(order));
  const replay = optionsForSeed(seed, scenario);
  const until = performance.now() + seconds * 1000;
  const all: number[] = [];
  const { violation } = await trySeed(search, seed, { scenario, onFault: (number) => all.push(number) });
  if (violation === null) return { summary: "not shrunk: it has passed this time", replay };
  let kept = all;
  for (let length = all.length; length >= 1; length = Math.floor(length / 2)) {
    // The last faults go first, because that leaves the run before them as it was.
    for (let end = kept.length; end > 0 && performance.now() < until; end -= length) {
      const faults = kept.filter((_, i) => i < end - length || i >= end);
      const other = (await trySeed(search, seed, { scenario, faults })).violation;
      if (other !== null && invariantOf(other) === invariantOf(violation)) kept = faults;
    }
  }
  const end = performance.now() < until ? "" : `, stopped after ${seconds} s`;
  return {
    summary: `shrunk to ${kept.length} of ${all.length} faults${end}`,
    replay: `${replay} --faults ${kept.join(",") || "none"}`,
  };
}

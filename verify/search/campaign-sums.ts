// The results of a campaign so far: sums, extremes and failures. Plain data, so that it can be saved to a file.
import type { Search } from "./search.js";
import type { SeedResult } from "./try-seed.js";

export type Demands = Pick<Search, "situations" | "fullCampaign">;

interface Figure {
  seeds: number;
  total: number;
  least: number;
  most: number;
}

export interface Sums {
  seeds: number;
  /** Real time, including that before the campaign was resumed. */
  seconds: number;
  cpuSeconds: number;
  slowest: { seed: number; ms: number } | null;
  /** Only of the seeds that have passed. */
  readonly figures: Record<string, Figure>;
  /** How many seeds have reached each situation. */
  readonly reached: Record<string, number>;
  readonly broken: { readonly seed: number; readonly violation: string }[];
  /** A sentence for each seed that has passed, but has tested too little. */
  readonly thin: string[];
}

export function noSums(): Sums {
  return {
    seeds: 0,
    seconds: 0,
    cpuSeconds: 0,
    slowest: null,
    figures: {},
    reached: {},
    broken: [],
    thin: [],
  };
}

export function addSeed(
  sums: Sums,
  { seed, violation, reached, figures = {}, shortcoming, ms }: SeedResult,
): void {
  sums.seeds += 1;
  for (const situation of reached) sums.reached[situation] = (sums.reached[situation] ?? 0) + 1;
  if (sums.slowest === null || ms > sums.slowest.ms) sums.slowest = { seed, ms };
  if (violation !== null) {
    sums.broken.push({ seed, violation });
    return;
  }
  if (shortcoming !== undefined) sums.thin.push(`seed ${seed} ${shortcoming}`);
  for (const [name, value] of Object.entries(figures)) {
    const { seeds, total, least, most } = sums.figures[name] ?? {
      seeds: 0,
      total: 0,
      least: value,
      most: value,
    };
    sums.figures[name] = {
      seeds: seeds + 1,
      total: total + value,
      least: Math.min(least, value),
      most: Math.max(most, value),
    };
  }
}

/** Reasons why the campaign fails, apart from failed seeds. A short campaign does not have to reach everything. */
export function shortcomings(sums: Sums, { situations, fullCampaign }: Demands): string[] {
  const missed = sums.seeds < fullCampaign ? [] : situations.filter((situation) => !sums.reached[situation]);
  return [...sums.thin, ...missed.map((situation) => `never reached: ${situation}`)];
}

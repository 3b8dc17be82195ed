// The results of a campaign so far: sums, extremes and failures. Plain data, so that it can be saved to a file.
import { ALL_FAULTS } from "../faults/all-faults.js";
import { FULL_CAMPAIGN, reachable } from "../runs/reachable.js";
import type { SeedOutcome } from "./seed-outcome.js";

/** A seed with less than any of these tests too little to count. */
export const LEAST = { virtualMs: 60_000, operations: 600, faults: 10, kinds: 3 } as const;

export interface Broken {
  readonly seed: number;
  readonly violation: string;
  /** The file with the shrunk scenario; null if it was not shrunk. */
  readonly scenario: string | null;
}

export interface Sums {
  seeds: number;
  virtualMs: number;
  events: number;
  operations: number;
  /** Real time, including earlier sessions. */
  seconds: number;
  cpuSeconds: number;
  /** For seeds with the default profile: their number, virtual time, and real time of the runs alone. */
  readonly byDefault: { seeds: number; virtualMs: number; ms: number };
  /** The minimum over all seeds that passed; null if there are none. */
  least: { virtualMs: number; operations: number; faults: number; kinds: number } | null;
  longestRecoveryMs: number;
  slowest: { seed: number; ms: number } | null;
  readonly faults: Record<string, number>;
  readonly reached: Record<string, number>;
  readonly broken: Broken[];
  /** Seeds that passed, but did less than `LEAST`. */
  readonly thin: number[];
}

export function noSums(): Sums {
  return {
    seeds: 0,
    virtualMs: 0,
    events: 0,
    operations: 0,
    seconds: 0,
    cpuSeconds: 0,
    byDefault: { seeds: 0, virtualMs: 0, ms: 0 },
    least: null,
    longestRecoveryMs: 0,
    slowest: null,
    faults: {},
    reached: {},
    broken: [],
    thin: [],
  };
}

/** `scenario` is the file with the shrunk scenario of a seed that failed. */
export function addSeed(sums: Sums, outcome: SeedOutcome, scenario: string | null): void {
  const { seed, violation, virtualMs, events, operations, recoveryMs, ms } = outcome;
  sums.seeds += 1;
  sums.virtualMs += virtualMs;
  sums.events += events;
  sums.operations += operations;
  if (outcome.isDefault) {
    sums.byDefault.seeds += 1;
    sums.byDefault.virtualMs += virtualMs;
    sums.byDefault.ms += ms;
  }
  addCounts(sums.faults, outcome.faults);
  addCounts(sums.reached, outcome.reached);
  if (sums.slowest === null || ms > sums.slowest.ms) sums.slowest = { seed, ms };
  if (violation !== null) {
    sums.broken.push({ seed, violation, scenario });
    return;
  }
  sums.longestRecoveryMs = Math.max(sums.longestRecoveryMs, recoveryMs);
  const counts = Object.values(outcome.faults);
  const faults = counts.reduce((all, one) => all + one, 0);
  const own = { virtualMs, operations, faults, kinds: counts.length };
  const names = ["virtualMs", "operations", "faults", "kinds"] as const;
  if (names.some((name) => own[name] < LEAST[name])) sums.thin.push(seed);
  const before = sums.least ?? own;
  sums.least = {
    virtualMs: Math.min(before.virtualMs, virtualMs),
    operations: Math.min(before.operations, operations),
    faults: Math.min(before.faults, faults),
    kinds: Math.min(before.kinds, counts.length),
  };
}

function addCounts(to: Record<string, number>, counts: Readonly<Record<string, number>>): void {
  for (const [name, times] of Object.entries(counts)) to[name] = (to[name] ?? 0) + times;
}

/** How often each situation was reached that a full campaign must reach. */
export function reachedOf({ faults, reached }: Sums): Map<string, number> {
  const kinds = new Map(ALL_FAULTS.map(({ name }) => [`fault ${name}`, faults[name] ?? 0]));
  return new Map(reachable().map((what) => [what, kinds.get(what) ?? reached[what] ?? 0]));
}

/** Reasons why the campaign fails, apart from failed seeds. A short campaign does not have to reach everything. */
export function shortcomings(sums: Sums): string[] {
  const thin = sums.thin.map((seed) => {
    const { virtualMs, operations, faults, kinds } = LEAST;
    const least = `${virtualMs / 1000} virtual seconds, ${operations} operations and ${faults} faults of ${kinds} kinds`;
    return `seed ${seed} has less than ${least}`;
  });
  if (sums.seeds < FULL_CAMPAIGN) return thin;
  const unreached = [...reachedOf(sums)].filter(([, times]) => times === 0);
  return [...thin, ...unreached.map(([what]) => `never reached: ${what}`)];
}

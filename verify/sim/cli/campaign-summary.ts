// The summary of a campaign: what ran and how fast, what failed and how to replay it, and what was reached.
import { FULL_CAMPAIGN } from "../runs/reachable.js";
import { reachedOf, type Sums, shortcomings } from "./campaign-sums.js";

/** How many violations are listed one by one. */
const SHOWN_VIOLATIONS = 20;
const SHOWN_RAREST = 5;

export function summaryOf(sums: Sums, seeds: string, workers: number, leases = false): string {
  const { cpuSeconds, virtualMs, least } = sums;
  const perMinute = virtualMs / 3_600_000 / (cpuSeconds / 60);
  const passed = sums.seeds - sums.broken.length;
  const lines = [
    `seeds ${seeds}: ${sums.seeds} in ${sums.seconds.toFixed(0)} s on ${workers} workers`,
    `virtual hours per CPU minute: ${perMinute.toFixed(1)} (${(perMinute * 60).toFixed(0)} times real time)`,
    ...byDefault(sums),
    `events: ${sums.events}, ${Math.round(sums.events / cpuSeconds)} per CPU second`,
    `operations: ${sums.operations}`,
  ];
  if (least !== null) {
    const { operations, faults, kinds } = least;
    const time = (least.virtualMs / 1000).toFixed(0);
    lines.push(
      `minimum per seed: ${time} virtual seconds, ${operations} operations, ${faults} faults of ${kinds} kinds`,
      `longest recovery after faults ended: ${Math.round(sums.longestRecoveryMs)} virtual ms`,
    );
  }
  if (sums.slowest !== null) {
    lines.push(`slowest: seed ${sums.slowest.seed}, ${Math.round(sums.slowest.ms)} ms`);
  }
  return [
    ...lines,
    `faults: ${counted(Object.entries(sums.faults).sort(([a], [b]) => (a < b ? -1 : 1)))}`,
    ...reachability(sums),
    ...shortcomings(sums),
    `${passed} passed, ${sums.broken.length} failed`,
    ...sums.broken.slice(0, SHOWN_VIOLATIONS).flatMap((broken) => replays(broken, leases)),
  ].join("\n");
}

/** Excludes runs with busy clients or long values. If each worker has its own core, this is the speed of one core. */
function byDefault({ byDefault: { seeds, virtualMs, ms } }: Sums): string[] {
  if (seeds === 0) return [];
  return [`default profile, ${seeds} seeds: ${(virtualMs / ms).toFixed(0)} times real time for each worker`];
}

function reachability(sums: Sums): string[] {
  const all = [...reachedOf(sums)].sort(([, a], [, b]) => a - b);
  const reached = all.filter(([, times]) => times > 0);
  const isShort = sums.seeds < FULL_CAMPAIGN ? `; from ${FULL_CAMPAIGN} seeds on all must be` : "";
  return [
    `reached: ${reached.length} of ${all.length}${isShort}`,
    `least often reached: ${counted(reached.slice(0, SHOWN_RAREST))}`,
  ];
}

function counted(counts: readonly (readonly [string, number])[]): string {
  return counts.map(([name, times]) => `${name} ${times}`).join(", ") || "nothing";
}

function replays({ seed, scenario }: Sums["broken"][number], leases: boolean): string[] {
  const whole = `replay: npm run sim -- ${leases ? "--leases " : ""}--seed ${seed} --trace`;
  if (scenario === null) return [whole];
  return [whole, `replay the minimal scenario: npm run sim -- --scenario ${scenario} --trace`];
}

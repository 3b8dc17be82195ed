// The summary of a campaign: what ran and how fast, what was reached, and what failed and how to replay it.
import type { CampaignState } from "./campaign-state.js";
import { type Demands, type Sums, shortcomings } from "./campaign-sums.js";

const SHOWN_VIOLATIONS = 20;
const SHOWN_RAREST = 10;

export function summaryOf(
  { name, first, last, next, sums }: CampaignState,
  demands: Demands,
  scenario?: string,
): string {
  const { seeds, seconds, cpuSeconds, slowest, broken } = sums;
  const range = `${first}-${last ?? Math.max(first, next - 1)}`;
  return [
    `seeds ${range}: ${seeds} in ${seconds.toFixed(0)} s, and ${cpuSeconds.toFixed(0)} s of CPU time`,
    ...(slowest === null ? [] : [`slowest: seed ${slowest.seed}, ${slowest.ms.toFixed(0)} ms`]),
    ...Object.entries(sums.figures).map(
      ([what, { seeds, total, least, most }]) =>
        `${what}: ${least.toFixed(0)} to ${most.toFixed(0)}, ${(total / seeds).toFixed(0)} on average`,
    ),
    ...reachability(sums, demands),
    ...shortcomings(sums, demands),
    `${seeds - broken.length} passed, ${broken.length} failed`,
    ...broken
      .slice(0, SHOWN_VIOLATIONS)
      .map(({ seed }) => `replay: ${replayOf(name, optionsForSeed(seed, scenario))}`),
  ].join("\n");
}

export function optionsForSeed(seed: number, scenario: string | undefined): string {
  return scenario === undefined ? `--seed ${seed}` : `--scenario ${scenario} --seed ${seed}`;
}

export function replayOf(name: string, options: string): string {
  return `npm run sim -- ${name} ${options} --trace`;
}

function reachability({ reached }: Sums, { situations, fullCampaign }: Demands): string[] {
  if (situations.length === 0) return [];
  const seedsWith = (situation: string): number => reached[situation] ?? 0;
  const count = situations.filter((situation) => seedsWith(situation) > 0).length;
  const rarest = [...situations].sort((a, b) => seedsWith(a) - seedsWith(b)).slice(0, SHOWN_RAREST);
  return [
    `reached: ${count} of ${situations.length} situations; ${fullCampaign} seeds must reach all. The rarest:`,
    ...rarest.map((situation) => `${String(seedsWith(situation)).padStart(6)}  ${situation}`),
  ];
}

// Whether a planted bug is caught: its check must fail with it, and the same run must pass without it.
import { NO_SCENARIO } from "../scenario.js";
import { seeded } from "../search/searches.js";
import { invariantOf } from "../sim/runs/shrink.js";
import { type BySearch, isViolationOf, type Mutant } from "./mutant.js";
import type { Run, RunResult } from "./run-seeds.js";
import type { ScratchCopy } from "./scratch-copy.js";

/** A bug that one seed in five catches escapes all of them twice in 10^10 times. */
const MAX_SEEDS = 100;
/** The rest of a violation is evidence. */
const SHOWN_CHARACTERS = 150;

export interface Limits {
  readonly firstSeed: number;
  /** CPU seconds for each bug. */
  readonly seconds: number;
  /** Goes on until so many seeds have failed, whatever the check. By default, it stops at the first catch. */
  readonly survey?: number | undefined;
}

export interface Verdict {
  readonly mutant: Mutant;
  readonly isCaught: boolean;
  /** The run of a search that has caught it. */
  readonly run?: Run | undefined;
  readonly lines: readonly string[];
  /** CPU time. */
  readonly seconds: number;
}

export async function judge(copy: ScratchCopy, mutant: Mutant, limits: Limits): Promise<Verdict> {
  const { caughtBy, name } = mutant;
  if ("search" in caughtBy) return judgeBySearch(copy, mutant, caughtBy, limits);
  const { failed, trouble, seconds } = await copy.runTests(mutant, caughtBy.tests, [name], limits.seconds);
  const line = failed ?? trouble ?? `no test fails whose name begins with "${name}:"`;
  return { mutant, isCaught: failed !== null, lines: [`${caughtBy.tests}: ${line}`], seconds };
}

async function judgeBySearch(
  copy: ScratchCopy,
  mutant: Mutant,
  { search, scenario = NO_SCENARIO, check }: BySearch,
  { firstSeed, seconds: limit, survey }: Limits,
): Promise<Verdict> {
  const length = seeded(search).maxSeedsPerBug ?? MAX_SEEDS;
  const runs = Array.from({ length }, (_, i) => ({ scenario, seed: firstSeed + i }));
  const until = survey === undefined ? { failures: 1, check } : { failures: survey };
  const { results, trouble, seconds } = await copy.runSeeds(mutant, { search, runs, until }, limit);
  const failures = results.filter(({ violation }) => violation !== null);
  const caught = failures.find(({ violation }) => isViolationOf(check, violation!));
  const lines =
    caught !== undefined && survey === undefined
      ? [shown(search, caught)]
      : [
          `${failures.length} of ${results.length} seeds fail; it names ${[check].flat().join(" or ")}`,
          ...groupsOf(failures, ({ violation }) => invariantOf(violation!)).map(
            (group) => `${group.length} like ${shown(search, group[0]!)}`,
          ),
          ...(trouble === null ? [] : [trouble]),
        ];
  const run = caught && { scenario, seed: caught.seed };
  return { mutant, isCaught: caught !== undefined, run, lines, seconds };
}

/** The search, or the file of tests. */
export function catcherOf({ caughtBy }: Mutant): string {
  return "search" in caughtBy ? caughtBy.search : caughtBy.tests;
}

export interface Control {
  /** Null if all has passed. */
  readonly failure: string | null;
  readonly seconds: number;
}

/** Repeats the catches of one catcher without any bug, in one process. */
export async function control(
  copy: ScratchCopy,
  catches: readonly Verdict[],
  limits: Limits,
): Promise<Control> {
  const { caughtBy } = catches[0]!.mutant;
  const limit = limits.seconds * catches.length;
  if ("tests" in caughtBy) {
    const names = catches.map(({ mutant }) => mutant.name);
    const { failed, trouble, seconds } = await copy.runTests(null, caughtBy.tests, names, limit);
    return { failure: failed ?? trouble, seconds };
  }
  const { search } = caughtBy;
  const runs = groupsOf(catches, ({ run }) => JSON.stringify(run)).map(([first]) => first!.run!);
  const { results, trouble, seconds } = await copy.runSeeds(
    null,
    { search, runs, until: { failures: 1 } },
    limit,
  );
  const failed = results.find(({ violation }) => violation !== null);
  return { failure: failed === undefined ? trouble : shown(search, failed), seconds };
}

/** In the order of their first members. */
export function groupsOf<T>(items: readonly T[], keyOf: (item: T) => string): T[][] {
  return [...new Set(items.map(keyOf))].map((key) => items.filter((item) => keyOf(item) === key));
}

function shown(search: string, { scenario, seed, violation }: RunResult): string {
  const text = violation!.replace(/\s+/g, " ").slice(0, SHOWN_CHARACTERS);
  return `${search} --scenario ${scenario} --seed ${seed}: ${text}`;
}

// One trial: a scratch copy with or without a planted bug, and a process that runs the campaign in it.
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../test/support/checkout.js";
import { type Allowance, runMetered } from "./metered-process.js";
import type { Mutant } from "./mutant.js";
import { plant } from "./plant.js";
import type { Found } from "./until-broken.js";

/** The same for every planted bug. */
export interface Campaign {
  readonly walks: number;
  readonly firstSeed: number;
  readonly lastSeed: number;
}

export interface Verdict extends Found {
  /** Why there is no verdict, because time ran out or the simulator itself failed; null: there is one. */
  readonly trouble: string | null;
  /** It was ended by the signal of its allowance. */
  readonly isCutShort: boolean;
  /** CPU time. */
  readonly seconds: number;
}

const ONE_SEARCH = "verify/mutants/until-seed-fails.ts";
const SEEDS_OF_SEARCH = Array.from({ length: 300 }, (_, i) => String(i + 1));

/** The control runs so far, by their arguments. Many bugs are caught by the same seed. */
const controls = new Map<string, Promise<Verdict>>();

/** `first` is what caught the bug last time. */
export async function tryOut(
  mutant: Mutant | null,
  campaign: Campaign,
  allowance: Allowance,
  first?: string,
): Promise<Verdict> {
  const args = argumentsFor(mutant, campaign, first);
  const verdict = await runWith(mutant, { args, tests: mutant?.tests }, allowance);
  const tests = mutant?.tests;
  const search = mutant?.search ?? (mutant?.hasLeaderLease && tests === undefined ? "leases" : undefined);
  // The campaign of the other bugs has one control run for all.
  if (verdict.by === null || (search ?? tests) === undefined) return verdict;
  // Any failure counts as a catch, so the same seed or test must pass without the bug.
  const again = search === undefined ? args : [compiled(ONE_SEARCH), search, seedIn(verdict.by)!];
  const key = again.join(" ");
  if (!controls.has(key)) controls.set(key, runWith(null, { args: again, tests }, allowance));
  const { violation, trouble, isCutShort } = await controls.get(key)!;
  const failure = violation ?? trouble;
  if (failure === null) return verdict;
  return {
    ...verdict,
    by: null,
    violation: null,
    isCutShort,
    trouble: `${verdict.by} fails without the bug too: ${failure}`,
  };
}

interface Search {
  readonly args: readonly string[];
  /** The file that `args` run, if it is one of tests. */
  readonly tests: string | undefined;
}

async function runWith(
  mutant: Mutant | null,
  { args, tests }: Search,
  allowance: Allowance,
): Promise<Verdict> {
  const planted = plant(mutant);
  try {
    // The copy has no tests.
    if (tests !== undefined)
      copyFileSync(join(ROOT, compiled(tests)), join(planted.directory, compiled(tests)));
    const { output, code, seconds, killedFor } = await runMetered(planted.directory, args, allowance);
    const none = { by: null, violation: null, trouble: null, isCutShort: killedFor === "signal", seconds };
    if (killedFor !== null)
      return { ...none, trouble: `no verdict after ${seconds.toFixed(0)} s of CPU time` };
    if (tests !== undefined) return { ...none, ...failedTestIn(output) };
    if (code !== 0) return { ...none, trouble: `the simulator failed: ${lastLine(output)}` };
    return { ...none, ...(JSON.parse(lastLine(output)) as Found) };
  } finally {
    planted.remove();
  }
}

const compiled = (source: string): string => join("dist", source.replace(/\.ts$/, ".js"));
const seedIn = (by: string): string | undefined => /\bseed (\d+)/.exec(by)?.[1];

function argumentsFor(mutant: Mutant | null, { walks, firstSeed, lastSeed }: Campaign, first = ""): string[] {
  if (mutant?.search !== undefined)
    return [compiled(ONE_SEARCH), mutant.search, ...new Set([seedIn(first) ?? "1", ...SEEDS_OF_SEARCH])];
  if (mutant?.tests === undefined) {
    return [
      compiled("verify/mutants/until-broken.ts"),
      ...[walks, firstSeed, lastSeed].map(String),
      ...(mutant?.hasLeaderLease ? ["--leases"] : []),
      `--first=${first}`,
    ];
  }
  return ["--test-reporter=tap", `--test-name-pattern=^${mutant.name}:`, compiled(mutant.tests)];
}

/** Only a failed assertion counts, because other errors may come from planting the bug. */
function failedTestIn(output: string): Found {
  const name = /^not ok \d+ - (.*)$[\s\S]*code: 'ERR_ASSERTION'/m.exec(output)?.[1];
  return name === undefined ? { by: null, violation: null } : { by: "test", violation: name };
}

function lastLine(output: string): string {
  return output.trimEnd().split("\n").at(-1) ?? "";
}

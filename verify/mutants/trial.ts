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

/** `first` is what caught the bug last time. */
export async function tryOut(
  mutant: Mutant | null,
  campaign: Campaign,
  allowance: Allowance,
  first?: string,
): Promise<Verdict> {
  const planted = plant(mutant);
  try {
    const args = argumentsFor(planted.directory, mutant, campaign, first);
    const { output, code, seconds, killedFor } = await runMetered(planted.directory, args, allowance);
    const none = { by: null, violation: null, trouble: null, isCutShort: killedFor === "signal", seconds };
    if (killedFor !== null)
      return { ...none, trouble: `no verdict after ${seconds.toFixed(0)} s of CPU time` };
    if (mutant?.tests !== undefined) return { ...none, ...failedTestIn(output) };
    if (code !== 0) return { ...none, trouble: `the simulator failed: ${lastLine(output)}` };
    return { ...none, ...(JSON.parse(lastLine(output)) as Found) };
  } finally {
    planted.remove();
  }
}

const compiled = (source: string): string => join("dist", source.replace(/\.ts$/, ".js"));

function argumentsFor(
  directory: string,
  mutant: Mutant | null,
  { walks, firstSeed, lastSeed }: Campaign,
  first = "",
): string[] {
  if (mutant?.program !== undefined) {
    const [program, ...args] = mutant.program.split(" ");
    const seed = /\bseed (\d+)/.exec(first)?.[1];
    return [compiled(program!), ...args, "--json", ...(seed === undefined ? [] : ["--first", seed])];
  }
  if (mutant?.tests === undefined) {
    return [
      compiled("verify/mutants/until-broken.ts"),
      ...[walks, firstSeed, lastSeed].map(String),
      ...(mutant?.hasLeaderLease ? ["--leases"] : []),
      `--first=${first}`,
    ];
  }
  // The copy has no tests.
  const file = compiled(mutant.tests);
  copyFileSync(join(ROOT, file), join(directory, file));
  return ["--test-reporter=tap", `--test-name-pattern=^${mutant.name}:`, file];
}

/** Only a failed assertion counts, because other errors may come from planting the bug. */
function failedTestIn(output: string): Found {
  const name = /^not ok \d+ - (.*)$[\s\S]*code: 'ERR_ASSERTION'/m.exec(output)?.[1];
  return name === undefined ? { by: null, violation: null } : { by: "test", violation: name };
}

function lastLine(output: string): string {
  return output.trimEnd().split("\n").at(-1) ?? "";
}

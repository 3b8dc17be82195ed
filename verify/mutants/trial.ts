// One trial: a scratch copy with or without a planted bug, and a process that runs the campaign in it.
import { spawn } from "node:child_process";
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../test/support/checkout.js";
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
  readonly seconds: number;
}

/** `limit`: the process is ended after this many seconds. */
export async function tryOut(mutant: Mutant | null, campaign: Campaign, limit: number): Promise<Verdict> {
  const begun = performance.now();
  const planted = plant(mutant);
  try {
    const { output, isLate, code } = await run(
      planted.directory,
      argumentsFor(planted.directory, mutant, campaign),
      limit,
    );
    const seconds = (performance.now() - begun) / 1000;
    const none = { by: null, violation: null, seconds };
    if (isLate) return { ...none, trouble: `no verdict after ${limit} s` };
    if (mutant?.tests !== undefined) return { ...failedTestIn(output), trouble: null, seconds };
    if (code !== 0) return { ...none, trouble: `the simulator failed: ${lastLine(output)}` };
    return { ...(JSON.parse(lastLine(output)) as Found), trouble: null, seconds };
  } finally {
    planted.remove();
  }
}

function argumentsFor(
  directory: string,
  mutant: Mutant | null,
  { walks, firstSeed, lastSeed }: Campaign,
): string[] {
  if (mutant?.program !== undefined) return [join("dist", mutant.program.replace(/\.ts$/, ".js")), "--json"];
  if (mutant?.tests === undefined) {
    return [
      join(directory, "dist/verify/mutants/until-broken.js"),
      ...[walks, firstSeed, lastSeed].map(String),
      ...(mutant?.hasLeaderLease ? ["--leases"] : []),
    ];
  }
  // The copy has no tests.
  const file = join("dist", mutant.tests.replace(/\.ts$/, ".js"));
  copyFileSync(join(ROOT, file), join(directory, file));
  return ["--test-reporter=tap", `--test-name-pattern=^${mutant.name}:`, file];
}

/** Only a failed assertion counts, because other errors may come from planting the bug. */
function failedTestIn(output: string): Found {
  const name = /^not ok \d+ - (.*)$[\s\S]*code: 'ERR_ASSERTION'/m.exec(output)?.[1];
  return name === undefined ? { by: null, violation: null } : { by: "test", violation: name };
}

interface Ended {
  readonly output: string;
  readonly isLate: boolean;
  readonly code: number | null;
}

function run(directory: string, args: readonly string[], limit: number): Promise<Ended> {
  const child = spawn(process.execPath, args, { cwd: directory });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8");
    stream.on("data", (text: string) => {
      output += text;
    });
  }
  return new Promise((resolve, reject) => {
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      child.kill("SIGKILL");
    }, limit * 1000);
    child.on("error", reject);
    child.on("close", (code) => {
      clearTimeout(timer);
      resolve({ output, isLate, code });
    });
  });
}

function lastLine(output: string): string {
  return output.trimEnd().split("\n").at(-1) ?? "";
}

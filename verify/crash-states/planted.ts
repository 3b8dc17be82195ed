// `npm run sim -- crash-states --planted`: the same enumeration in scratch copies with one bug each. Another test makes
// sure that it passes without a bug.
import { spawn } from "node:child_process";
import { join } from "node:path";
import type { Bug } from "../mutants/mutant.js";
import { plant } from "../mutants/plant.js";
import type { CampaignOptions } from "./campaign.js";
import { PLANTED_BUGS } from "./planted-bugs.js";

export interface PlantedVerdict {
  readonly isCaught: boolean;
  /** The state that recovers wrongly, or another description of the result. */
  readonly text: string;
  readonly seconds: number;
}

/** Runs the enumeration with the bug, on one thread. */
export async function tryBug(bug: Bug, { states, seed }: CampaignOptions): Promise<PlantedVerdict> {
  const begun = performance.now();
  const planted = plant(bug);
  try {
    const program = join(planted.directory, "dist/verify/crash-states/main.js");
    const args = [program, "--states", String(states), "--seed", String(seed), "--workers", "1"];
    const { output, code } = await run(args, planted.directory);
    const lines = output.trimEnd().split("\n");
    const found = lines.find((line) => /^[a-z-]+\/\d+\/\d+\//.test(line));
    const text = found ?? lines.at(-1) ?? "";
    return { isCaught: code === 1 && found !== undefined, text, seconds: (performance.now() - begun) / 1000 };
  } finally {
    planted.remove();
  }
}

function run(args: readonly string[], cwd: string): Promise<{ output: string; code: number | null }> {
  const child = spawn(process.execPath, args, { cwd });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8");
    stream.on("data", (text: string) => {
      output += text;
    });
  }
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (code) => resolve({ output, code }));
  });
}

const SHOWN = 170;
/** Some bugs show only if a life ends at one particular step, which may take several seeds. */
const SEEDS = 4;

async function tryBugOften(bug: Bug, options: CampaignOptions): Promise<PlantedVerdict> {
  let seconds = 0;
  for (let more = 0; ; more += 1) {
    const verdict = await tryBug(bug, { ...options, seed: options.seed + more });
    seconds += verdict.seconds;
    if (verdict.isCaught || more === SEEDS - 1) return { ...verdict, seconds };
  }
}

/** Returns the exit status. */
export async function tryPlanted(options: CampaignOptions): Promise<number> {
  const waiting = [...PLANTED_BUGS];
  let caught = 0;
  const work = async (): Promise<void> => {
    for (let bug = waiting.shift(); bug !== undefined; bug = waiting.shift()) {
      const { isCaught, text, seconds } = await tryBugOften(bug, options);
      if (isCaught) caught += 1;
      const mark = isCaught ? "caught" : "MISSED";
      console.log(`${mark} ${bug.name.padEnd(14)} ${seconds.toFixed(1).padStart(5)} s  ${bug.what}`);
      console.log(`  ${text.slice(0, SHOWN)}`);
    }
  };
  await Promise.all(Array.from({ length: options.workers }, work));
  console.log(`${caught} passed, ${PLANTED_BUGS.length - caught} failed`);
  return caught === PLANTED_BUGS.length ? 0 : 1;
}

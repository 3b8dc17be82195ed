// The command line of the searches that run one seed after the other, and how they report one that fails.
import { parseArgs } from "node:util";
import { helpIfAsked } from "../../test/support/help.js";

const PROGRESS_MS = 10_000;
/** A run takes a second or two. */
const STUCK_MS = 300_000;

export interface SeedPlan {
  readonly command: string;
  readonly seeds: readonly number[];
  readonly isJson: boolean;
  /** With this many seeds, every situation must come up. */
  readonly fullCampaign: number;
}

/** Ends the process with status 2 if the usage is wrong. */
export function readSeeds(command: string, usualSeeds: string, fullCampaign = 100): SeedPlan {
  const usage = `${command} -- [--seeds A-B] [--first SEED] [--json]`;
  helpIfAsked(usage);
  try {
    const { values } = parseArgs({
      options: {
        seeds: { type: "string", default: usualSeeds },
        first: { type: "string" },
        json: { type: "boolean", default: false },
      },
    });
    const seeds = [...(values.first === undefined ? [] : rangeOf(values.first)), ...rangeOf(values.seeds)];
    return { command, seeds, isJson: values.json, fullCampaign };
  } catch (error) {
    console.error(`Error: ${(error as Error).message}\nUsage: ${usage}`);
    return process.exit(2);
  }
}

function rangeOf(text: string): number[] {
  const [, from, to = from] = /^(\d{1,9})(?:-(\d{1,9}))?$/.exec(text) ?? [];
  const length = Number(to) - Number(from) + 1;
  if (!(length > 0)) throw new Error(`${text} is neither a seed nor a range of seeds such as 1-100`);
  return Array.from({ length }, (_, i) => Number(from) + i);
}

/** The planted bugs read the verdict from the last line, and take another status than 0 for a broken search. */
export function report({ command, isJson }: SeedPlan, seed: number, failure: Error): void {
  if (isJson) console.log(JSON.stringify({ by: `store seed ${seed}`, violation: failure.message }));
  else console.log(`seed ${seed}:`, failure, `\nto try it again: ${command} -- --seeds ${seed}`);
  process.exitCode = isJson ? 0 : 1;
}

/** Stops at the first seed that fails. */
export async function campaign<Situation extends string>(
  plan: SeedPlan,
  situations: readonly Situation[],
  run: (seed: number) => Promise<{ readonly failure: Error | null; readonly reached: Iterable<Situation> }>,
): Promise<void> {
  const giveUp = (seed: number): void => {
    report(plan, seed, new Error("the run does not end"));
    process.exit();
  };
  const counts = new Map(situations.map((situation) => [situation, 0]));
  let shownAt = performance.now();
  for (const [done, seed] of plan.seeds.entries()) {
    if (performance.now() - shownAt >= PROGRESS_MS) {
      shownAt = performance.now();
      console.log(`${done} of ${plan.seeds.length} seeds done`);
    }
    const stuck = setTimeout(giveUp, STUCK_MS, seed);
    const { failure, reached } = await run(seed).finally(() => clearTimeout(stuck));
    if (failure !== null) return report(plan, seed, failure);
    for (const situation of reached) counts.set(situation, (counts.get(situation) ?? 0) + 1);
  }
  for (const [situation, count] of counts) console.log(`${String(count).padStart(6)}  ${situation}`);
  const isIncomplete = plan.seeds.length >= plan.fullCampaign && [...counts.values()].includes(0);
  const verdict = isIncomplete ? "a situation never came up" : `${plan.seeds.length} seeds pass`;
  console.log(plan.isJson ? JSON.stringify({ by: null, violation: null }) : verdict);
  process.exitCode = Number(isIncomplete && !plan.isJson);
}

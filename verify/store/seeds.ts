// The command line of the store's searches, and how they report a seed that fails.
import { parseArgs } from "node:util";
import { helpIfAsked } from "../../test/support/help.js";

export interface SeedPlan {
  readonly command: string;
  readonly seeds: readonly number[];
  readonly isJson: boolean;
}

/** Ends the process with status 2 if the usage is wrong. */
export function readSeeds(command: string, usualSeeds: string): SeedPlan {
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
    return { command, seeds, isJson: values.json };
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

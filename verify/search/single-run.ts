// Runs one seed or scenario in this thread, and prints the result as a line of JSON.
import { join } from "node:path";
import { replayOf } from "./campaign-summary.js";
import type { Options } from "./options.js";
import type { Search } from "./search.js";
import { shrinkSeed } from "./shrink-seed.js";
import { trySeed } from "./try-seed.js";

const SHRINK_SECONDS = 120;

/** Returns the exit status. A scenario file has its own seed. */
export async function runOne(search: Search, options: Options): Promise<number> {
  const { name, seed = 0, scenario, scenarioFile, faults, shrink, failures } = options;
  const trace = options.trace && ((line: string) => console.log(line));
  const { violation, evidence, details } = await trySeed(search, seed, { scenario, trace, faults });
  console.log(JSON.stringify({ seed, violation, ...details }));
  const title = scenarioFile ?? `seed ${seed}`;
  if (violation === null) {
    if (shrink !== undefined) console.error(`${title} does not fail, so there is nothing to shrink`);
    return 0;
  }
  console.error(`${title} broke: ${evidence}`);
  if (shrink === undefined) {
    console.error("--trace shows what happens, and --shrink looks for a smaller run");
    return 1;
  }
  console.error(`shrinking it for at most ${SHRINK_SECONDS} s`);
  const file =
    shrink === true ? join(failures, `${scenarioFile ? "shrunk" : `${name}-${seed}`}.scenario`) : shrink;
  const { summary, replay } = await shrinkSeed(search, { seed, scenario, seconds: SHRINK_SECONDS, file });
  console.error(`${summary}: ${replayOf(name, replay)}`);
  return 1;
}

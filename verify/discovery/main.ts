// `npm run sim:discovery`: runs members that find each other by discovery, in virtual time and under faults. It stops
// at the first seed that fails. Exit status 0: none does; 1: one does; 2: wrong usage.
import { parseArgs } from "node:util";
import { helpIfAsked } from "../../test/support/help.js";
import { runDiscovery, SITUATIONS } from "./run.js";

const USAGE = "npm run sim:discovery -- [--seeds A-B | --seeds N --trace] [--json] [--first N]";
/** With this many seeds, every situation must come up. */
const FULL_CAMPAIGN = 200;

helpIfAsked(USAGE);
const { values } = parseArgs({
  options: {
    seeds: { type: "string", default: `1-${FULL_CAMPAIGN}` },
    trace: { type: "boolean", default: false },
    first: { type: "string" },
    json: { type: "boolean", default: false },
  },
});
const [, from, to = from] = /^(\d{1,9})(?:-(\d{1,9}))?$/.exec(values.seeds) ?? [];
const [first, last] = [Number(from), Number(to)];
if (first <= last) process.exitCode = await campaign();
else {
  console.error(`Error: --seeds ${values.seeds} is not a range of seeds such as 1-100\nUsage: ${USAGE}`);
  process.exitCode = 2;
}

async function campaign(): Promise<number> {
  const counts = new Map(SITUATIONS.map((situation) => [situation, 0]));
  const seeds = Array.from({ length: last - first + 1 }, (_, i) => first + i);
  seeds.sort((a, b) => Number(`${b}` === values.first) - Number(`${a}` === values.first));
  for (const seed of seeds) {
    const { violation, reached } = await runDiscovery(seed, values.trace ? console.log : undefined);
    for (const situation of reached) counts.set(situation, counts.get(situation)! + 1);
    if (violation === null) continue;
    // The planted bugs read the verdict from the line, and take another status for a failure of the simulator.
    if (values.json) console.log(JSON.stringify({ by: `discovery seed ${seed}`, violation }));
    else
      console.log(`seed ${seed}: ${violation}\nto see it: npm run sim:discovery -- --seeds ${seed} --trace`);
    return values.json ? 0 : 1;
  }
  for (const [situation, count] of counts) console.log(`${String(count).padStart(6)}  ${situation}`);
  const isIncomplete = last - first + 1 >= FULL_CAMPAIGN && [...counts.values()].includes(0);
  const verdict = isIncomplete ? "a situation never came up" : `${last - first + 1} seeds pass`;
  console.log(values.json ? JSON.stringify({ by: null, violation: null }) : verdict);
  return Number(isIncomplete);
}

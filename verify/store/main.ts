// `npm run sim:store`: uses the store on real lmdb in every way at once, with tiny sizes, and compares it with a model.
// It stops at the first seed that fails. Exit status 0: none does; 1: one does; 2: wrong usage.
import { parseArgs } from "node:util";
import { helpIfAsked } from "../../test/support/help.js";
import { runStores } from "./run.js";
import { SITUATIONS } from "./scene.js";

const USAGE = "npm run sim:store -- [--seeds A-B] [--first SEED] [--json]";
/** With this many seeds, every situation must come up. */
const FULL_CAMPAIGN = 100;
/** A run takes a second or two. */
const STUCK_MS = 300_000;

helpIfAsked(USAGE);
const { values } = parseArgs({
  options: {
    seeds: { type: "string", default: "1-200" },
    first: { type: "string" },
    json: { type: "boolean", default: false },
  },
});
const [, from, to = from] = /^(\d{1,9})(?:-(\d{1,9}))?$/.exec(values.seeds) ?? [];
const [lowest, highest] = [Number(from), Number(to)];
if (lowest <= highest && /^\d{1,9}$/.test(values.first ?? "0")) process.exitCode = await campaign();
else {
  console.error(`Error: --seeds takes a range such as 1-100, and --first one seed\nUsage: ${USAGE}`);
  process.exitCode = 2;
}

function* seeds(): Generator<number> {
  if (values.first !== undefined) yield Number(values.first);
  for (let seed = lowest; seed <= highest; seed += 1) yield seed;
}

/** Returns the exit status. The planted bugs read the verdict, and take another status than 0 for a broken search. */
function report(seed: number, failure: Error): number {
  if (values.json) console.log(JSON.stringify({ by: `store seed ${seed}`, violation: failure.message }));
  else console.log(`seed ${seed}:`, failure, `\nto try it again: npm run sim:store -- --seeds ${seed}`);
  return values.json ? 0 : 1;
}

async function campaign(): Promise<number> {
  const counts = new Map(SITUATIONS.map((situation) => [situation, 0]));
  for (const seed of seeds()) {
    const stuck = setTimeout(() => process.exit(report(seed, new Error("the run does not end"))), STUCK_MS);
    const { failure, reached } = await runStores(seed).finally(() => clearTimeout(stuck));
    if (failure !== null) return report(seed, failure);
    for (const situation of reached) counts.set(situation, counts.get(situation)! + 1);
  }
  for (const [situation, count] of counts) console.log(`${String(count).padStart(6)}  ${situation}`);
  const isIncomplete = highest - lowest + 1 >= FULL_CAMPAIGN && [...counts.values()].includes(0);
  const verdict = isIncomplete ? "a situation never came up" : `${highest - lowest + 1} seeds pass`;
  console.log(values.json ? JSON.stringify({ by: null, violation: null }) : verdict);
  return Number(isIncomplete);
}

// `npm run sim:store`: uses the store on real lmdb in every way at once, with tiny sizes, and compares it with a model.
// It stops at the first seed that fails. Exit status 0: none does; 1: one does; 2: wrong usage.
import { runStores } from "./run.js";
import { SITUATIONS } from "./scene.js";
import { readSeeds, report } from "./seeds.js";

/** With this many seeds, every situation must come up. */
const FULL_CAMPAIGN = 100;
/** A run takes a second or two. */
const STUCK_MS = 300_000;

const plan = readSeeds("npm run sim:store", "1-200");

function giveUp(seed: number): void {
  report(plan, seed, new Error("the run does not end"));
  process.exit();
}

async function campaign(): Promise<void> {
  const counts = new Map(SITUATIONS.map((situation) => [situation, 0]));
  for (const seed of plan.seeds) {
    const stuck = setTimeout(giveUp, STUCK_MS, seed);
    const { failure, reached } = await runStores(seed).finally(() => clearTimeout(stuck));
    if (failure !== null) return report(plan, seed, failure);
    for (const situation of reached) counts.set(situation, counts.get(situation)! + 1);
  }
  for (const [situation, count] of counts) console.log(`${String(count).padStart(6)}  ${situation}`);
  const isIncomplete = plan.seeds.length >= FULL_CAMPAIGN && [...counts.values()].includes(0);
  const verdict = isIncomplete ? "a situation never came up" : `${plan.seeds.length} seeds pass`;
  console.log(plan.isJson ? JSON.stringify({ by: null, violation: null }) : verdict);
  process.exitCode = Number(isIncomplete && !plan.isJson);
}

await campaign();

// `npm run sim:server`: runs the member that we ship, with its features drawn at random, in virtual time and under
// faults. Exit status 0: every seed passes; 1: one fails, or a situation never came up; 2: wrong usage.
//   --seeds A-B    default 1-300    --seeds N --trace    shows one run
//   --workers N    default: all cores
//   --json         for planted bugs: stops at the first failure. --first SEED is tried before the others
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { helpIfAsked } from "../../test/support/help.js";
import { runPool } from "../pool/pool.js";
import { type Outcome, runServer } from "./run.js";
import { SITUATIONS } from "./situations.js";

const USAGE = "npm run sim:server -- [--seeds A-B | --seeds N --trace] [--workers N] [--json [--first SEED]]";
/** With this many seeds, every situation must come up. */
const FULL_CAMPAIGN = 300;

helpIfAsked(USAGE);
const { values, seeds } = readOptions();
if (values.json) console.log(JSON.stringify(await firstFailure()));
else process.exitCode = await campaign();

/** Ends the process if the usage is wrong. */
function readOptions() {
  try {
    const { values } = parseArgs({
      options: {
        seeds: { type: "string", default: `1-${FULL_CAMPAIGN}` },
        workers: { type: "string", default: String(availableParallelism()) },
        trace: { type: "boolean", default: false },
        json: { type: "boolean", default: false },
        first: { type: "string" },
      },
    });
    const [, from, to = from] = /^(\d{1,9})(?:-(\d{1,9}))?$/.exec(values.seeds) ?? [];
    const seeds = Array.from({ length: Number(to) - Number(from) + 1 }, (_, i) => Number(from) + i);
    if (seeds.length === 0) throw new Error(`--seeds ${values.seeds} is not a range of seeds such as 1-100`);
    if (!/^[1-9]\d*$/.test(values.workers))
      throw new Error(`--workers ${values.workers} is not a number from 1`);
    return { values, seeds };
  } catch (error) {
    console.error(`Error: ${(error as Error).message}\nUsage: ${USAGE}`);
    return process.exit(2);
  }
}

async function firstFailure(): Promise<{ by: string | null; violation: string | null }> {
  for (const seed of values.first === undefined ? seeds : [Number(values.first), ...seeds]) {
    const { violation } = await runServer(seed);
    if (violation !== null) return { by: `server seed ${seed}`, violation };
  }
  return { by: null, violation: null };
}

async function campaign(): Promise<number> {
  const counts = new Map(
    Object.values(SITUATIONS).flatMap((some) => some.map((situation) => [situation, 0])),
  );
  let failed = 0;
  const answered = ({ violation, reached }: Outcome, seed: number): void => {
    for (const situation of reached) counts.set(situation, counts.get(situation)! + 1);
    if (violation === null) return;
    failed += 1;
    console.log(`seed ${seed}: ${violation}\n  to see it: npm run sim:server -- --seeds ${seed} --trace`);
  };
  if (values.trace) for (const seed of seeds) answered(await runServer(seed, console.log), seed);
  else {
    const waiting = seeds.values();
    const worker = new URL("./worker.js", import.meta.url);
    await runPool({
      worker,
      size: Number(values.workers),
      next: () => waiting.next().value ?? null,
      answered,
    });
    for (const [situation, count] of counts) console.log(`${String(count).padStart(6)}  ${situation}`);
  }
  const reached = [...counts.values()].filter((count) => count > 0).length;
  console.log(
    `${reached} of ${counts.size} situations reached\n${seeds.length - failed} passed, ${failed} failed`,
  );
  return Number(failed > 0 || (seeds.length >= FULL_CAMPAIGN && reached < counts.size));
}

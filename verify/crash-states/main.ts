// `npm run sim -- crash-states`: creates every state in which a power failure may leave the disk of some workloads, and
// recovers each with the code of a real start. Exit status 0: all recovered; 1: not, with the command that replays the
// failure; 2: wrong usage.
//   --states N    distinct states, for all workloads together; default 20,000
//   --seed S      for the choice of workloads and states; default 1    --workers W    default: all cores
//   --replay workload/variant/point/choice    a single state of that seed, with the steps that lead to it
//   --planted     plants known bugs, each in a scratch copy, and passes if all are caught within --states
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { helpIfAsked } from "../../test/support/help.js";
import { Campaign, type CampaignOptions, type Tally } from "./campaign.js";
import { tryPlanted } from "./planted.js";
import { replay } from "./replay.js";
import { readSpot, type Spot, spotText } from "./spot.js";
import { workloadNamed } from "./workloads.js";

interface Plan extends CampaignOptions {
  readonly spot: Spot | null;
  readonly isPlanted: boolean;
}

const OPTIONS = {
  states: { type: "string", default: "20000" },
  seed: { type: "string", default: "1" },
  workers: { type: "string", default: String(availableParallelism()) },
  replay: { type: "string" },
  planted: { type: "boolean", default: false },
} as const;

const USAGE =
  "npm run sim -- crash-states [--states N] [--seed S] [--workers W] [--replay WORKLOAD/VARIANT/POINT/CHOICE | --planted]";

/** Returns a sentence if the arguments are invalid. */
function readPlan(): Plan | string {
  const { values } = parseArgs({ options: OPTIONS });
  const [states, seed, workers] = [values.states, values.seed, values.workers].map((text) =>
    /^\d{1,15}$/.test(text) ? Number(text) : -1,
  ) as [number, number, number];
  if (states < 1) return `--states ${values.states} is not a number from 1`;
  if (seed < 0) return `--seed ${values.seed} is not a whole number`;
  if (workers < 1) return `--workers ${values.workers} is not a number from 1`;
  const spot = values.replay === undefined ? null : readSpot(values.replay);
  if (values.replay !== undefined && (spot === null || workloadNamed(spot.workload) === null))
    return `--replay ${values.replay} names no state such as append/0/12/0.1`;
  if (spot !== null && values.planted) return "--replay and --planted exclude each other";
  return { states, seed, workers, spot, isPlanted: values.planted };
}

function planOrUsage(): Plan | string {
  try {
    return readPlan();
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

function row(cells: readonly (string | number)[]): string {
  const [name = "", ...numbers] = cells;
  const columns = numbers.map((cell) => cell.toLocaleString("en").padStart(12));
  return `${String(name).padEnd(12)}${columns.join("")}`;
}

/** Returns the exit status. */
async function enumerate(options: CampaignOptions): Promise<number> {
  const campaign = new Campaign(options);
  await campaign.run();
  const cells = ({ name, variants, points, sampled, sums, recoveries }: Tally) => [
    name,
    variants,
    points,
    sampled,
    sums.size,
    recoveries,
  ];
  console.log(row(["workload", "variants", "points", "sampled", "states", "recoveries"]));
  for (const tally of campaign.tallies) console.log(row(cells(tally)));
  const { failure } = campaign;
  if (failure !== null) {
    console.log(`${spotText(failure.spot)}: ${failure.what}`);
    console.log(`npm run sim -- crash-states --seed ${options.seed} --replay ${spotText(failure.spot)}`);
  }
  const states = campaign.tallies.reduce((sum, { sums }) => sum + sums.size, 0);
  const failed = failure === null ? 0 : 1;
  console.log(`${Math.max(0, states - failed)} passed, ${failed} failed`);
  return failed;
}

helpIfAsked(USAGE);
const plan = planOrUsage();
if (typeof plan === "string") {
  console.error(`Error: ${plan}`);
  console.error(`Usage: ${USAGE}`);
  process.exitCode = 2;
} else if (plan.isPlanted) {
  process.exitCode = await tryPlanted(plan);
} else if (plan.spot !== null) {
  process.exitCode = await replay(plan.seed, plan.spot);
} else {
  process.exitCode = await enumerate(plan);
}

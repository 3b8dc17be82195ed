// `npm run sim`: simulates a whole cluster. Prints one run as a line of JSON, or a summary of many runs. Exit status: 0
// if all runs passed, 1 if one failed (with the command that replays it), 2 for wrong usage.

import { availableParallelism } from "node:os";
import { join } from "node:path";
import { Command, CommanderError, InvalidArgumentError } from "commander";
import { CommandFailed } from "../../../src/cli/failures.js";
import { Campaign, type CampaignOptions } from "./campaign.js";
import { newState, readState } from "./campaign-state.js";
import { checkFile } from "./check-file.js";
import { scheduleOf } from "./seed-outcome.js";
import { showSeed } from "./show-seed.js";
import { readScenario, runOne, type SingleRun } from "./single-run.js";

const MOST_HOURS = 10_000;

/** Time limit for `--shrink`. */
const SHRINK_SECONDS = 120;

interface Options {
  readonly seed?: number;
  readonly scenario?: string;
  readonly seeds?: readonly [number, number];
  readonly hours?: number;
  readonly check?: string;
  readonly history?: string;
  readonly save?: string;
  readonly shrink?: string | true;
  readonly failures: string;
  readonly state?: string | true;
  readonly workers: number;
  readonly trace?: boolean;
  readonly show?: boolean;
  readonly leases?: true;
}

function wholeNumber(text: string): number {
  const number = Number(text);
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(number))
    throw new InvalidArgumentError("not a whole number");
  return number;
}

function seedRange(text: string): readonly [number, number] {
  const [first, last, ...more] = text.split("-").map(wholeNumber);
  if (first === undefined || last === undefined || more.length > 0 || last < first) {
    throw new InvalidArgumentError("not a range of seeds such as 1-300");
  }
  return [first, last];
}

function workerCount(text: string): number {
  const count = wholeNumber(text);
  if (count < 1) throw new InvalidArgumentError("must be at least 1");
  return count;
}

function hours(text: string): number {
  const number = Number(text);
  if (!(number > 0) || number > MOST_HOURS) {
    throw new InvalidArgumentError(`must be a number of hours above 0, at most ${MOST_HOURS}`);
  }
  return number;
}

const program = new Command("npm run sim --")
  .description("Simulates a cluster of five replicas with faults; the same seed always gives the same run")
  .option("--seed <n>", "run this seed and print the result as a line of JSON", wholeNumber)
  .option("--scenario <file>", "run a scenario file")
  .option("--trace", "single run: print every event, in one column per replica")
  .option("--show", "with --seed: serve a page that shows the end of the run")
  .option("--history <file>", "single run: write the clients' requests and responses as JSON lines")
  .option("--save <file>", "single run: write its faults and operations as a scenario")
  .option("--shrink [file]", "single run that fails: reduce it to a minimal scenario and write that")
  .option("--seeds <a-b>", "run all seeds from a to b on all cores", seedRange)
  .option("--hours <h>", "run new seeds on all cores for this many hours", hours)
  .option("--leases", "with seeds: turn on leader leases, with clocks that drift up to the bound")
  .option("--state [file]", "many runs: resume where the same command was stopped or killed")
  .option("--failures <directory>", "directory for the scenarios of failed seeds", "sim-failures")
  .option("--check <file>", "check whether a history (JSON lines) is linearizable")
  .option("--workers <n>", "number of parallel runs", workerCount, availableParallelism())
  .exitOverride()
  .configureOutput({ writeErr: () => {} });

const USAGE =
  "use exactly one of --seed N, --scenario FILE (each with --trace, --history FILE, --save FILE, --shrink [FILE]), " +
  "--seed N --show, --seeds A-B, --hours H (each with --state [FILE]) or --check FILE";

async function main(): Promise<number> {
  program.parse(process.argv);
  const options = program.opts<Options>();
  const { seed, scenario, seeds, check } = options;
  const chosen = [seed, scenario, seeds, options.hours, check].filter((one) => one !== undefined).length;
  const isOfOne = [options.trace, options.history, options.save, options.shrink].some(
    (one) => one !== undefined,
  );
  const isOne = seed !== undefined || scenario !== undefined;
  const isMany = seeds !== undefined || options.hours !== undefined;
  const isMixed = (isOfOne && !isOne) || (options.state !== undefined && !isMany);
  const cannotShow = options.show && (seed === undefined || isOfOne || options.leases);
  const hasNoSeed = options.leases && seed === undefined && !isMany;
  if (chosen !== 1 || isMixed || cannotShow || hasNoSeed) throw new CommanderError(2, "synod.usage", USAGE);
  if (options.show) return showSeed(seed!).then(() => 0);
  if (check !== undefined) return checkFile(check);
  return isOne ? runOne(singleRun(options), SHRINK_SECONDS) : new Campaign(campaignOf(options)).run();
}

function campaignOf({ seeds, hours: time, state, workers, failures, leases }: Options): CampaignOptions {
  // Each campaign with --hours gets new seeds, which follow from the time at which it starts.
  const [first, last] = seeds ?? [Math.floor(Date.now() / 1000) * 1000, null];
  const stateFile = state === undefined ? null : state === true ? join(failures, "campaign.json") : state;
  const kept = stateFile === null ? null : readState(stateFile, seeds ?? null);
  const seconds = time === undefined ? Number.POSITIVE_INFINITY : time * 3600;
  if (kept !== null && kept.leases !== leases) {
    throw new CommandFailed(
      `${stateFile} is the state of a campaign ${leases ? "without" : "with"} --leases`,
    );
  }
  return {
    state: kept ?? { ...newState(first, last), ...(leases && { leases }) },
    stateFile,
    seconds,
    workers,
    failures,
  };
}

function singleRun({ seed, scenario, trace, history, save, shrink, failures, leases }: Options): SingleRun {
  const files = {
    ...(history === undefined ? {} : { historyFile: history }),
    ...(save === undefined ? {} : { saveFile: save }),
  };
  const shrunk = (name: string) =>
    shrink === undefined ? {} : { shrunkFile: shrink === true ? join(failures, name) : shrink };
  const isTraced = trace === true;
  if (seed !== undefined) {
    const names = { name: `seed ${seed}`, replay: `${leases ? "--leases " : ""}--seed ${seed}` };
    return {
      schedule: scheduleOf(seed, leases === true),
      ...names,
      isTraced,
      ...files,
      ...shrunk(`seed-${seed}.scenario`),
    };
  }
  const path = scenario!;
  const names = { name: path, replay: `--scenario ${path}` };
  return { schedule: readScenario(path), ...names, isTraced, ...files, ...shrunk("shrunk.scenario") };
}

// The reader of a pipe may close it early (`--trace | head`), and then there is nothing left to do.
process.stdout.on("error", (error: NodeJS.ErrnoException) => process.exit(error.code === "EPIPE" ? 0 : 1));

try {
  process.exitCode = await main();
} catch (error) {
  if (error instanceof CommandFailed) {
    console.error(`Error: ${error.message}`);
    process.exit(1);
  }
  if (!(error instanceof CommanderError)) throw error;
  if (error.exitCode !== 0) {
    console.error(`Error: ${error.message.replace(/^error: /, "")}`);
    console.error(`Usage: ${program.name()} ${program.usage()}`);
  } else if (error.code !== "commander.helpDisplayed") {
    console.error(error.message);
  }
  process.exitCode = error.exitCode === 0 ? 0 : 2;
}

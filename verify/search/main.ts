// `npm run sim -- NAME`: the runner of all searches in `searches.ts`. Exit status: 0 if all runs passed, 1 if one
// failed (with the command that replays it), 2 for wrong usage.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { CommanderError } from "commander";
import { CommandFailed } from "../../src/cli/failures.js";
import { NO_SCENARIO } from "../scenario.js";
import { Campaign } from "./campaign.js";
import { readOptions, refuse, USAGE } from "./options.js";
import { runsOf, SEARCHES, seeded } from "./searches.js";
import { runOne } from "./single-run.js";
import { scenarioFor, situationsOf } from "./try-seed.js";

const PROGRAM = fileURLToPath(import.meta.url);
const STOPS = ["SIGINT", "SIGTERM"] as const;

/** Returns the exit status. */
async function main(args: readonly string[]): Promise<number> {
  const options = readOptions(args);
  const { name, suite, seed, scenario, scenarioFile, check } = options;
  if (suite !== undefined) return runSuite(runsOf(suite), options.list === true);
  if (check !== undefined) return (await import("../sim/cli/check-file.js")).checkFile(check);
  const search = await seeded(name).load(options);
  const scenarios = [NO_SCENARIO, ...Object.keys(search.scenarios ?? {})];
  if (scenario !== undefined && !scenarios.includes(scenario))
    refuse(`the search ${name} has no scenario ${scenario}: choose one of ${scenarios.join(", ")}`);
  if (options.show) {
    const { showSeed } = await import("../sim/cli/show-seed.js");
    return showSeed(seed!, (shown) => scenarioFor(search, shown, scenario)).then(() => 0);
  }
  if (seed !== undefined || scenarioFile !== undefined) return runOne(search, options);
  // One scenario cannot reach everything.
  const situations = scenario === undefined ? situationsOf(search) : [];
  return new Campaign({ situations, fullCampaign: search.fullCampaign }, options).run();
}

/** Stops at the first search that fails. */
async function runSuite(runs: readonly string[], onlyLists: boolean): Promise<number> {
  for (const run of runs) {
    console.log(onlyLists ? run : `\n== npm run sim -- ${run}`);
    const status = onlyLists ? 0 : await runNode([PROGRAM, ...run.split(" ")]);
    if (status !== 0) return status;
  }
  return 0;
}

async function runNode(args: readonly string[]): Promise<number> {
  const child = spawn(process.execPath, args, { stdio: "inherit" });
  const passOn = (signal: NodeJS.Signals): void => void child.kill(signal);
  for (const signal of STOPS) process.on(signal, passOn);
  const [status] = (await once(child, "exit")) as [number | null];
  for (const signal of STOPS) process.off(signal, passOn);
  return status ?? 1;
}

function statusFor(error: unknown): number {
  if (error instanceof CommandFailed) {
    console.error(`Error: ${error.message}`);
    return 1;
  }
  if (!(error instanceof CommanderError)) throw error;
  if (error.exitCode === 0) return 0;
  console.error(`Error: ${error.message.replace(/^error: /, "")}\nUsage: npm run sim -- ${USAGE}`);
  return 2;
}

// The reader of a pipe may close it early (`--trace | head`), and then there is nothing left to do.
process.stdout.on("error", (error: NodeJS.ErrnoException) => process.exit(error.code === "EPIPE" ? 0 : 1));

const named = SEARCHES.get(process.argv[2] ?? "");
if (named !== undefined && "program" in named) {
  // It reads the other arguments, and sets the exit status.
  process.argv.splice(2, 1);
  await import(named.program);
} else process.exitCode = await main(process.argv.slice(2)).catch(statusFor);

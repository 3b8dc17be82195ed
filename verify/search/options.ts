// The command line of `npm run sim`.

import { availableParallelism } from "node:os";
import { Command, CommanderError, InvalidArgumentError, Option } from "commander";
import { NO_SCENARIO } from "../scenario.js";
import type { ScenarioFiles } from "../sim/cli/search.js";
import { isSeeded, SEARCHES, type SeededName, SUITES, type Suite, seeded } from "./searches.js";

export const USAGE = "[NAME] [options]";
const MOST_HOURS = 10_000;
const USUAL_SEARCH = "cluster";

export interface Options extends ScenarioFiles {
  readonly name: SeededName;
  /** For all seeds. By default, they take the scenarios in turn. */
  readonly scenario?: string;
  readonly seeds?: readonly [number, number];
  readonly hours?: number;
  readonly workers: number;
  readonly state?: string | true;
  readonly failures: string;
  readonly seed?: number;
  readonly trace?: true;
  readonly shrink?: string | true;
  readonly faults?: readonly number[];
  readonly show?: true;
  readonly check?: string;
  readonly suite?: Suite;
  readonly list?: true;
}

type Flag = keyof Options;

/** At most one of these says what to run. */
const MODES: readonly Flag[] = ["seeds", "hours", "seed", "scenario", "check", "suite"];
/** The modes in which an option has a meaning. */
const NEEDS: readonly (readonly [flags: readonly Flag[], modes: readonly Flag[]])[] = [
  [
    ["trace", "shrink", "history", "save"],
    ["seed", "scenario"],
  ],
  [["faults", "show"], ["seed"]],
  [["state"], ["seeds", "hours"]],
  [["list"], ["suite"]],
];
const OF_SCENARIOS: readonly Flag[] = ["scenario", "history", "save", "check"];

/** Throws `CommanderError`, also after it has printed the help. */
export function readOptions(args: readonly string[]): Options {
  const program = commandLine().parse(args, { from: "user" });
  const [name = USUAL_SEARCH] = program.args;
  if (!SEARCHES.has(name)) refuse(`unknown search ${name}: choose one of ${[...SEARCHES.keys()].join(", ")}`);
  if (!isSeeded(name)) refuse(`${name} has options of its own: put its name before them`);
  const options = { ...program.opts<Options>(), name };
  // Beside seeds, --scenario has the name of a scenario. Alone, it has a file, which brings its own seed.
  const hasSeeds = (options.seed ?? options.seeds ?? options.hours) !== undefined;
  const given = (flags: readonly Flag[]): Flag[] =>
    flags.filter((flag) => options[flag] !== undefined && !(flag === "scenario" && hasSeeds));
  if (args.length === 0) refuse("name a search or a suite: --help lists them");
  if (options.suite !== undefined && program.args.length > 0) refuse("name either a search or a suite");
  if (given(MODES).length > 1) refuse(`use only one of --${given(MODES).join(" and --")}`);
  for (const [flags, modes] of NEEDS) {
    const [flag] = given(flags);
    if (flag !== undefined && given(modes).length === 0) refuse(`--${flag} needs --${modes.join(" or --")}`);
  }
  const [foreign] = given(seeded(name).hasScenarioFiles ? ["faults"] : OF_SCENARIOS);
  if (foreign === "scenario") refuse("--scenario needs --seed, --seeds or --hours");
  if (foreign !== undefined) refuse(`the search ${name} has no --${foreign}`);
  if (options.show && name !== USUAL_SEARCH) refuse(`the search ${name} has no --show`);
  if (options.scenario === undefined || hasSeeds) return options;
  return { ...options, scenario: NO_SCENARIO, scenarioFile: options.scenario };
}

export function refuse(sentence: string): never {
  throw new CommanderError(2, "synod.usage", sentence);
}

function commandLine(): Command {
  const list = (areSeeded: boolean): string =>
    [...SEARCHES]
      .filter(([name]) => isSeeded(name) === areSeeded)
      .map(([name, { what }]) => `  ${name.padEnd(15)}${what}\n`)
      .join("");
  return new Command("npm run sim --")
    .usage(USAGE)
    .argument("[name]")
    .description(`Searches for bugs. Without a name, the search is ${USUAL_SEARCH}.`)
    .optionsGroup("A campaign (by default, enough seeds to reach every situation):")
    .option("--seeds <a-b>", "run all seeds from a to b", seedRange)
    .option("--hours <h>", "run new seeds for this many hours", hours)
    .option("--workers <n>", "number of parallel runs", workerCount, availableParallelism())
    .option("--state [file]", "resume where the same command was stopped or killed")
    .option("--failures <directory>", "for the state, and for shrunk scenarios", "sim-failures")
    .optionsGroup("A single run:")
    .option("--seed <n>", "run this seed and print the result as a line of JSON", wholeNumber)
    .option("--trace", "print what happens")
    .option("--shrink [file]", "if it fails, find a smaller run that does; a scenario goes to the file")
    .addOption(
      new Option("--faults <numbers>", "inject only these faults, such as 2,5 or none")
        .argParser(faultNumbers)
        .conflicts("shrink"),
    )
    .optionsGroup("Scenarios (by default, even seeds take them in turn):")
    .addOption(
      new Option(
        "--scenario <name>",
        "give it to all seeds, or none; without seeds, run a scenario file",
      ).conflicts("state"),
    )
    .optionsGroup("Scenario files, which cluster and leases have in place of --faults:")
    .option("--save <file>", "write the run's faults and operations as a scenario")
    .option("--history <file>", "write the clients' requests and responses as JSON lines")
    .option("--check <file>", "check whether such a history is linearizable")
    .addOption(
      new Option("--show", "serve a page that shows the end of a seed of cluster").conflicts([
        "trace",
        "shrink",
        "save",
        "history",
      ]),
    )
    .optionsGroup("Several searches:")
    .addOption(new Option("--suite <name>", "run them one after the other").choices(SUITES))
    .option("--list", "only print the arguments of each run")
    .addHelpText(
      "after",
      `\nSearches:\n${list(true)}\nSearches with options of their own (NAME --help):\n${list(false)}`,
    )
    .exitOverride()
    .configureOutput({ writeErr: () => {} });
}

function faultNumbers(text: string): number[] {
  return text === "none" ? [] : text.split(",").map(wholeNumber);
}

function wholeNumber(text: string): number {
  const number = Number(text);
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(number))
    throw new InvalidArgumentError("not a whole number");
  return number;
}

function seedRange(text: string): readonly [number, number] {
  const [first, last = first, ...more] = text.split("-").map(wholeNumber);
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

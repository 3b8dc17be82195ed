// Runs a seed or a scenario file and prints the result as a line of JSON. On request, also writes its trace, its
// history, its schedule as a scenario, and the shrunk scenario.
import { readFileSync } from "node:fs";
import { CommandFailed } from "../../../src/cli/failures.js";
import { encodeHistory } from "../history/json-lines.js";
import { parseScenario, ScenarioFormatError, scenarioText } from "../runs/scenario-text.js";
import type { Schedule } from "../runs/schedule.js";
import { outcomeOf, runSchedule, shrunkScenario } from "./seed-outcome.js";
import { tellLines } from "./trace-lines.js";
import { writeText } from "./write-text.js";

export interface SingleRun {
  readonly schedule: Schedule;
  /** `seed 7` or `scenario FILE`. */
  readonly name: string;
  /** Arguments of `npm run sim` that repeat the run. */
  readonly replay: string;
  readonly isTraced: boolean;
  /** Files to write, if given. */
  readonly historyFile?: string;
  readonly saveFile?: string;
  readonly shrunkFile?: string;
}

/** Returns the exit status: 0 if the run passed, 1 if it failed. */
export async function runOne(run: SingleRun, shrinkSeconds: number): Promise<number> {
  const { schedule, name, replay, isTraced } = run;
  const result = await runSchedule(schedule, isTraced ? tellLines(schedule.replicas) : undefined);
  const { reached, ...outcome } = outcomeOf(result);
  if (run.historyFile !== undefined) writeText(run.historyFile, encodeHistory(result.history));
  if (run.saveFile !== undefined)
    writeText(run.saveFile, scenarioText({ schedule, breaks: result.violation }));
  console.log(JSON.stringify(outcome));
  if (outcome.violation === null) {
    if (run.shrunkFile !== undefined) console.error(`${name} does not fail, so there is nothing to shrink`);
    return 0;
  }
  console.error(`${name} broke: ${outcome.violation}`);
  console.error(`to replay it: npm run sim -- ${replay} --trace`);
  if (replay.startsWith("--seed ")) {
    console.error(`to see it in a browser: npm run sim -- ${replay} --show`);
  }
  if (run.shrunkFile === undefined) return 1;
  // Written before shrinking, for users who do not want to wait.
  writeText(run.shrunkFile, scenarioText({ schedule, breaks: outcome.violation }));
  console.error(`shrinking it for at most ${shrinkSeconds} s`);
  const { text, summary } = await shrunkScenario(schedule, result, shrinkSeconds);
  writeText(run.shrunkFile, text);
  console.error(summary);
  console.error(`to replay the minimal scenario: npm run sim -- --scenario ${run.shrunkFile} --trace`);
  return 1;
}

/** Throws `CommandFailed` if the file is not a valid scenario. */
export function readScenario(path: string): Schedule {
  try {
    return parseScenario(readFileSync(path, "utf8")).schedule;
  } catch (error) {
    if (error instanceof ScenarioFormatError) throw new CommandFailed(`${path}: ${error.message}`);
    throw new CommandFailed(`cannot read the scenario: ${(error as Error).message}`);
  }
}

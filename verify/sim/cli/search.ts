// The searches `cluster` and `leases`. A run's faults and operations are drawn in advance, so they can be saved as a
// scenario, edited and shrunk line by line.

import { readFileSync } from "node:fs";
import { CommandFailed } from "../../../src/cli/failures.js";
import { trace } from "../../search/current-run.js";
import type { Outcome, Search } from "../../search/search.js";
import { writeText } from "../../search/write-text.js";
import { encodeHistory } from "../history/json-lines.js";
import { drawFirst, isDefaultProfile } from "../runs/draw-schedule.js";
import { FULL_CAMPAIGN, reachable } from "../runs/reachable.js";
import type { RunResult } from "../runs/run.js";
import { parseScenario, ScenarioFormatError, scenarioText } from "../runs/scenario-text.js";
import { SCENARIOS } from "../runs/scenarios.js";
import type { Schedule } from "../runs/schedule.js";
import { runSchedule, runSeed, scheduleOf, shrunkScenario } from "./seed-outcome.js";
import { tellLines } from "./trace-lines.js";

/** A seed with less than any of these tests too little to count. */
const LEAST = { "virtual seconds": 60, operations: 600, faults: 10, "kinds of faults": 3 };

export interface ScenarioFiles {
  /** It is run in place of the seed. */
  readonly scenarioFile?: string;
  /** These two are written after the run. */
  readonly save?: string;
  readonly history?: string;
}

export function clusterSearch({
  leases,
  scenarioFile,
  save,
  history,
}: ScenarioFiles & { readonly leases: boolean }): Search {
  const given = scenarioFile === undefined ? null : readScenario(scenarioFile);
  const scheduleFor = (seed: number): Schedule => given ?? scheduleOf(seed, leases);
  return {
    situations: reachable(),
    scenarios: SCENARIOS,
    fullCampaign: FULL_CAMPAIGN,
    async run(seed) {
      const begun = performance.now();
      const columns = trace && tellLines;
      const result = await (given
        ? runSchedule(given, columns?.(given.replicas))
        : runSeed(seed, leases, columns));
      const speed = result.virtualMs / (performance.now() - begun);
      if (history !== undefined) writeText(history, encodeHistory(result.history));
      if (save !== undefined)
        writeText(save, scenarioText({ schedule: scheduleFor(seed), breaks: result.violation }));
      const isDefault = isDefaultProfile(given ?? drawFirst(seed).schedule);
      return outcomeOf(result, isDefault ? { "times real time, with the default profile": speed } : {});
    },
    async shrink({ seed, seconds, file }) {
      const schedule = scheduleFor(seed);
      const result = await runSchedule(schedule);
      // Written before shrinking, for users who do not want to wait.
      writeText(file, scenarioText({ schedule, breaks: result.violation }));
      const { text, summary } = await shrunkScenario(schedule, result, seconds);
      writeText(file, text);
      return { summary, replay: `--scenario ${file}` };
    },
  };
}

export function outcomeOf(
  { history, reached, ...details }: RunResult,
  more: Outcome["figures"] = {},
): Outcome {
  const faults = Object.entries(details.faults);
  const figures: Record<string, number> = {
    "virtual seconds": details.virtualMs / 1000,
    events: details.events,
    operations: details.operations,
    faults: faults.reduce((all, [, times]) => all + times, 0),
    "kinds of faults": faults.length,
    "virtual ms to recover": details.recoveryMs,
    ...more,
  };
  const [what, least] = Object.entries(LEAST).find(([name, least]) => figures[name]! < least) ?? [];
  const situations = [...reached].filter(([, times]) => times > 0).map(([situation]) => situation);
  return {
    failure: details.violation === null ? null : new Error(details.violation),
    reached: new Set([...situations, ...faults.map(([name]) => `fault ${name}`)]),
    figures,
    shortcoming: what && `has fewer than ${least} ${what}`,
    details,
  };
}

/** Throws `CommandFailed` if the file is not a valid scenario. */
function readScenario(path: string): Schedule {
  try {
    return parseScenario(readFileSync(path, "utf8")).schedule;
  } catch (error) {
    if (error instanceof ScenarioFormatError) throw new CommandFailed(`${path}: ${error.message}`);
    throw new CommandFailed(`cannot read the scenario: ${(error as Error).message}`);
  }
}

// Runs one seed of any search. Campaigns, single runs, shrinking and planted bugs all come through here.

import { performance } from "node:perf_hooks";
import { inspect } from "node:util";
import { messageOf } from "../../src/base/thrown.js";
import { inScenario, type Scenario, scenarioNamed, scenarioOfSeed } from "../scenario.js";
import { type Directions, directed } from "./current-run.js";
import type { Outcome, Search } from "./search.js";

/** Only idle time counts, because a busy machine can make a run take any time. */
const MOST_IDLE_MS = 300_000;
const LOOK_MS = 1000;

/** Plain data, so that a worker can send it. */
export interface SeedResult extends Omit<Outcome, "failure" | "reached"> {
  readonly seed: number;
  /** Null if the run has passed. */
  readonly violation: string | null;
  /** The violation with its stack and its causes. */
  readonly evidence: string;
  readonly reached: readonly string[];
  /** Real time. */
  readonly ms: number;
}

export async function trySeed(
  search: Search,
  seed: number,
  { scenario: name, ...directions }: Directions & { readonly scenario?: string | undefined } = {},
): Promise<SeedResult> {
  const begun = performance.now();
  const fixed = new Set<string>();
  const run = (): Promise<Outcome> => directed(directions, () => unlessStuck(search.run(seed)));
  const {
    failure,
    reached = [],
    ...rest
  } = await inScenario(scenarioFor(search, seed, name), run, fixed).catch(
    (error: Error): Outcome => ({ failure: error }),
  );
  return {
    ...rest,
    seed,
    violation: failure === null ? null : messageOf(failure),
    evidence: failure === null ? "" : inspect(failure),
    reached: [...reached, ...[...fixed].map(situationOfChoice)],
    ms: performance.now() - begun,
  };
}

/** Without a name, the scenario whose turn it is. */
export function scenarioFor({ scenarios = {} }: Search, seed: number, name?: string): Scenario {
  return scenarioNamed(scenarios, name ?? scenarioOfSeed(scenarios, seed));
}

/** A full campaign must also come to every choice that a scenario names, so a misspelled one does not go unnoticed. */
export function situationsOf({ situations, scenarios = {} }: Search): string[] {
  const choices = new Set(Object.values(scenarios).flatMap(Object.keys));
  return [...situations, ...[...choices].map(situationOfChoice)];
}

function situationOfChoice(choice: string): string {
  return `a scenario fixes the choice ${choice}`;
}

function unlessStuck(run: Promise<Outcome>): Promise<Outcome> {
  const before = performance.eventLoopUtilization();
  return new Promise((resolve, reject) => {
    const timer = setInterval(() => {
      if (performance.eventLoopUtilization(before).idle < MOST_IDLE_MS) return;
      clearInterval(timer);
      reject(new Error("progress: the run waits for something that does not happen"));
    }, LOOK_MS);
    run.then(resolve, reject).finally(() => clearInterval(timer));
  });
}

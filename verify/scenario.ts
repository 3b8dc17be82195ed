// A scenario fixes some named choices of a run, and leaves the rest to the seed. It makes a rare run common.
// Rule: it only narrows what a run can draw anyway, so whatever fails in a scenario can fail without it.
import { assert } from "../src/base/assert.js";

export type Option = string | number | boolean;

/** By the name of a choice: its outcome, or the outcomes among which it is drawn. */
export type Scenario = Readonly<Record<string, Option | readonly Option[]>>;

/** By name. */
export type Scenarios = Readonly<Record<string, Scenario>>;

/** The name of the scenario that fixes nothing. Every search has it. */
export const NO_SCENARIO = "none";

let current: { readonly scenario: Scenario; readonly fixed: Set<string> } | null = null;

/** Odd seeds draw freely, and even seeds take the scenarios in turn. */
export function scenarioOfSeed(scenarios: Scenarios, seed: number): string {
  const names = Object.keys(scenarios);
  return seed % 2 === 1 || names.length === 0 ? NO_SCENARIO : names[(seed / 2) % names.length]!;
}

export function scenarioNamed(scenarios: Scenarios, name: string): Scenario {
  if (name === NO_SCENARIO) return {};
  assert(Object.hasOwn(scenarios, name), `there is a scenario ${name}`);
  return scenarios[name]!;
}

export function currentScenario(): Scenario {
  return current?.scenario ?? {};
}

/** A thread has one run at a time. `fixed` collects the choices that the scenario has decided. */
export async function inScenario<Result>(
  scenario: Scenario,
  run: () => Result | Promise<Result>,
  fixed = current?.fixed ?? new Set<string>(),
): Promise<Result> {
  const outer = current;
  current = { scenario, fixed };
  try {
    return await run();
  } finally {
    current = outer;
  }
}

/** An option with the weight 0 is impossible at the moment. If the scenario leaves only such, the choice is free. */
export function optionsInScenario<T extends Option>(
  choice: string,
  options: readonly (readonly [option: T, weight: number])[],
): typeof options {
  const outcomes = current?.scenario[choice];
  if (current === null || outcomes === undefined) return options;
  const wanted = [outcomes].flat();
  const unknown = wanted.filter((one) => !options.some(([option]) => option === one));
  assert(unknown.length === 0, `a run can draw ${unknown.join(" and ")} for the choice ${choice}`);
  const left = options.filter(([option, weight]) => weight > 0 && wanted.includes(option));
  if (left.length === 0) return options;
  current.fixed.add(choice);
  return left;
}

// Turns the parts of CI into the steps of one run.
import { runsOf, SEARCHES } from "../../verify/search/searches.js";
import { readSources } from "../house/sources.js";
import { suiteOf, TEST_SUITES, type TestSuite } from "../support/suites.js";
import { type Need, PARTS, type Part, SHIFTS } from "./parts.js";

export interface Plan {
  readonly needs: readonly Need[];
  /** Tests with real processes fail if they are starved, so these steps run one after the other. */
  readonly foreground: readonly string[];
  /** These only compute, in virtual time. They get the CPU time that the others leave while they wait. */
  readonly background: readonly string[];
  /** The compiled files of each step `tests NAME`, by that name. */
  readonly tests: ReadonlyMap<string, readonly string[]>;
}

export interface Claim {
  readonly part: string;
  readonly pattern: string;
}

const SHIFT_NAMES: readonly string[] = Object.keys(SHIFTS);

/** A commit's hash is as good as random, and every clone has the same one, even a shallow clone. */
export function shiftOfCommit(hash: string): string {
  return SHIFT_NAMES[Number.parseInt(hash.slice(0, 8), 16) % SHIFT_NAMES.length]!;
}

/** The parts that `.ci/run` runs for these arguments. Throws an `Error` if they are invalid. */
export function partsFor(names: readonly string[], skipsCore: boolean, commit: () => string): string[] {
  const unknown = names.find((name) => name !== "all" && !PARTS.has(name));
  if (unknown !== undefined) throw new Error(`there is no shift ${unknown}`);
  if (skipsCore && names.length === 0) throw new Error("--no-core needs the name of a shift");
  const named = names.flatMap((name) => (name === "all" ? SHIFT_NAMES : name));
  const chosen = named.length === 0 ? [shiftOfCommit(commit())] : named;
  return [...new Set(skipsCore ? chosen : ["core", ...chosen])];
}

/** The sources of all tests that `npm test` does not run. */
export function slowTests(): string[] {
  return readSources(/\.test\.tsx?$/, ["src", "test", "verify", "bench", "examples"])
    .map(({ path }) => path)
    .filter((path) => suiteOf(path) !== "quick");
}

/** The part that runs a file of tests, and the pattern that says so. */
export function claimOn(path: string): Claim | undefined {
  return [...PARTS]
    .flatMap(([part, { tests }]) => tests.map((pattern) => ({ part, pattern })))
    .filter(({ pattern }) =>
      new RegExp(`^${pattern.replaceAll(".", "\\.").replaceAll("*", ".*")}`).test(path),
    )
    .sort((a, b) => b.pattern.length - a.pattern.length)[0];
}

export function planFor(names: readonly string[]): Plan {
  const files = slowTests();
  const needs = new Set<Need>();
  const foreground: string[] = [];
  const background: string[] = [];
  const tests = new Map<string, string[]>();
  for (const name of names) {
    const part = PARTS.get(name)!;
    for (const need of part.needs) needs.add(need);
    foreground.push(...part.commands);
    const own = files.filter((path) => claimOn(path)?.part === name);
    for (const suite of TEST_SUITES) {
      const compiled = compiledTests(own, suite);
      if (compiled.length === 0) continue;
      tests.set(`${name}-${suite}`, compiled);
      foreground.push(`tests ${name}-${suite}`);
    }
    foreground.push(...searchSteps(part, "real"));
    background.push(...searchSteps(part, "virtual"));
  }
  return { needs: [...needs], foreground, background, tests };
}

function compiledTests(sources: readonly string[], suite: TestSuite): string[] {
  return sources
    .filter((path) => suiteOf(path) === suite)
    .map((path) => `dist/${path.replace(/\.tsx?$/, ".js")}`);
}

function searchSteps({ searches }: Part, time: "real" | "virtual"): string[] {
  const names = searches.filter((name) => (SEARCHES.get(name)!.usesRealTime ? "real" : "virtual") === time);
  return runsOf("ci", names).map((run) => `npm run sim -- ${run}`);
}

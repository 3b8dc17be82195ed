// Which planted bugs a run judges.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { ROOT, readText } from "../../test/support/checkout.js";
import { isPartOfSearch } from "../search/searches.js";
import { catcherOf, groupsOf } from "./judge.js";
import { editsOf, type Mutant } from "./mutant.js";

const SAMPLE_STEP = 32;
const LIST_OF_BUGS = /^verify\/mutants\/[\w-]+-mutants\.ts$/;

/** M13 selects M13 and all its variants, and the name of a search all that it must catch. */
export function named(mutants: readonly Mutant[], names: readonly string[]): Mutant[] {
  const isMeant = (name: string, mutant: Mutant): boolean =>
    mutant.name === name || mutant.name.startsWith(`${name} `) || catcherOf(mutant) === name;
  const unknown = names.find((name) => !mutants.some((mutant) => isMeant(name, mutant)));
  if (unknown !== undefined) throw new Error(`there is no planted bug ${unknown}`);
  return mutants.filter((mutant) => names.some((name) => isMeant(name, mutant)));
}

/** Some bugs of each search, and some of those that tests catch. */
export function sampleOf(mutants: readonly Mutant[]): Mutant[] {
  const groups = groupsOf(mutants, ({ caughtBy }) => ("search" in caughtBy ? caughtBy.search : "tests"));
  return groups.flatMap((group) => group.filter((_, i) => i % SAMPLE_STEP === 0));
}

/** The bugs that are planted in one of the files, listed in one, or caught by one. */
export function reachedBy(mutants: readonly Mutant[], changed: readonly string[]): Mutant[] {
  const lists = changed
    .filter((path) => LIST_OF_BUGS.test(path) && existsSync(join(ROOT, path)))
    .map((path) => readText(path));
  return mutants.filter((mutant) => {
    const { name, caughtBy } = mutant;
    if (editsOf(mutant).some(({ file }) => changed.includes(file))) return true;
    if (lists.some((text) => text.includes(`name: "${name}"`))) return true;
    if ("tests" in caughtBy) return changed.includes(caughtBy.tests);
    return changed.some((path) => isPartOfSearch(caughtBy.search, path));
  });
}

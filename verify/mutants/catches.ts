// What caught each planted bug last, kept in `catches.txt`. It is tried first the next time, and a bug whose files are
// the same as then need not be planted on every commit.
import { createHash } from "node:crypto";
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT, readText } from "../../test/support/checkout.js";
import type { Mutant } from "./mutant.js";

export interface Catch {
  /** As in `Found`, such as `seed 7`. */
  readonly by: string;
  /** The CPU time of the last search from the beginning, which is what it costs when `by` no longer catches the bug. */
  readonly seconds: number;
  /** See `sourcesOf`. */
  readonly sources: string;
}

/** By the name of the bug. */
export type Catches = Map<string, Catch>;

/** In place of `sources`, while a full run has yet to reach the bug. */
export const DUE = "due";

const FILE = join(ROOT, "verify/mutants/catches.txt");
const HEADER =
  "# Written by `npm run mutants`: planted bug | what caught it | CPU seconds | hash of the bug and its files";
/** Moving a file changes the imports of many others, but not what they do. */
const IMPORTS = /^\s*import [^;]* from "[^"]*";\s*/gm;
const SEPARATOR = " | ";

export function readCatches(file = FILE): Catches {
  const lines = readFileSync(file, "utf8").split("\n");
  return new Map(
    lines
      .filter((line) => line !== "" && !line.startsWith("#"))
      .map((line) => {
        const [name, by, seconds, sources] = line.split(SEPARATOR);
        if (sources === undefined) throw new Error(`${file} has a malformed line: ${line}`);
        return [name!, { by: by!, seconds: Number(seconds), sources }];
      }),
  );
}

/** In the order of `mutants`, and without bugs that no longer exist. */
export function writeCatches(catches: Catches, mutants: readonly Mutant[], file = FILE): void {
  const lines = mutants.flatMap(({ name }) => {
    const last = catches.get(name);
    return last === undefined ? [] : [name, last.by, Math.ceil(last.seconds), last.sources].join(SEPARATOR);
  });
  writeFileSync(`${file}.new`, `${[HEADER, ...lines].join("\n")}\n`);
  renameSync(`${file}.new`, file);
}

/** A hash of the bug, the source files that it is planted in, and its tests. */
export function sourcesOf({ what, ...mutant }: Mutant, read = readText): string {
  const files = [mutant, ...(mutant.also ?? [])].map(({ file }) => file).concat(mutant.tests ?? []);
  const text = JSON.stringify([mutant, files.map((file) => read(file).replace(IMPORTS, ""))]);
  return createHash("sha256").update(text).digest("hex").slice(0, 12);
}

/** The bugs that were never caught as they are now: the new ones first, and then the cheapest. */
export function changedAmong(mutants: readonly Mutant[], catches: Catches, read = readText): Mutant[] {
  const cost = ({ name }: Mutant): number => catches.get(name)?.seconds ?? 0;
  return mutants
    .filter((mutant) => catches.get(mutant.name)?.sources !== sourcesOf(mutant, read))
    .sort((a, b) => cost(a) - cost(b));
}

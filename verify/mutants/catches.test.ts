// The record of catches is read back as it was written, and a bug is due again when anything about it has changed.
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { type Catches, changedAmong, readCatches, sourcesOf, writeCatches } from "./catches.js";
import type { Mutant } from "./mutant.js";

const edit = (file: string) => ({ file, find: "a", replace: "b" });
const BUGS: readonly Mutant[] = [
  { name: "M1 slow", what: "", ...edit("shared") },
  { name: "M2", what: "", ...edit("own"), also: [edit("shared")] },
  { name: "M3", what: "", ...edit("other"), tests: "tests" },
];
const same = (file: string): string => file;
const CATCHES: Catches = new Map(
  BUGS.map((bug, i) => [bug.name, { by: `seed ${i}`, seconds: 9 - i, sources: sourcesOf(bug, same) }]),
);

test("catches are read back, except those of bugs that are gone", () => {
  const file = join(scratchFolder(), "catches.txt");
  writeCatches(new Map([...CATCHES, ["gone", CATCHES.get("M2")!]]), BUGS, file);
  assert.deepEqual(readCatches(file), CATCHES);
});

test("a bug is due if it is new, or if it, one of its files or its tests have changed; the cheapest comes first", () => {
  const due = (bugs: readonly Mutant[], changed = "") =>
    changedAmong(bugs, CATCHES, (file) => (file === changed ? "" : file)).map(({ name }) => name);
  assert.deepEqual(due(BUGS), []);
  assert.deepEqual(due([...BUGS, { ...BUGS[0]!, name: "M4" }], "shared"), ["M4", "M2", "M1 slow"]);
  assert.deepEqual(due(BUGS, "tests"), ["M3"]);
  assert.deepEqual(due([{ ...BUGS[1]!, replace: "c" }]), ["M2"]);
});

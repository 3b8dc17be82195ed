// The list of planted bugs matches the code: each text to replace occurs exactly once, and each bug has its own name.
import assert from "node:assert/strict";
import { test } from "node:test";
import { occurrences } from "../../test/support/patched-tree.js";
import { MUTANTS } from "./mutants.js";

test("every text that a planted bug replaces occurs once in the compiled code", () => {
  const edits = MUTANTS.flatMap((mutant) => [mutant, ...(mutant.also ?? [])]);
  const wrong = edits.filter((edit) => occurrences(edit) !== 1);
  assert.deepEqual(
    wrong.map(({ file, find }) => `${file}: ${find}`),
    [],
  );
});

test("every planted bug changes something and has its own name", () => {
  for (const { name, find, replace } of MUTANTS) assert.notEqual(find, replace, name);
  assert.equal(new Set(MUTANTS.map(({ name }) => name)).size, MUTANTS.length);
});

// The list of planted bugs matches the code: each text to replace occurs exactly once, and each bug has its own name.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../../test/support/checkout.js";
import { occurrences } from "../../test/support/patched-tree.js";
import { isViolationOf } from "./mutant.js";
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

test("every planted bug names a check, or a file of tests that exists", () => {
  for (const { name, caughtBy } of MUTANTS) {
    if ("tests" in caughtBy) assert.ok(existsSync(join(ROOT, caughtBy.tests)), name);
    else assert.ok(caughtBy.check.length > 0 && !isViolationOf(caughtBy.check, "anything: else"), name);
  }
});

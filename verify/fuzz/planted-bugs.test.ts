// The fuzzer's planted bugs match the code.
import assert from "node:assert/strict";
import { test } from "node:test";
import { occurrences } from "../../test/support/patched-tree.js";
import { PLANTED_BUGS } from "./planted-bugs.js";

test("the fuzzer's planted bugs still apply", () => {
  for (const bug of PLANTED_BUGS) assert.equal(occurrences(bug), 1, bug.what);
});

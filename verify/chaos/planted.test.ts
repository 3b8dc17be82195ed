// The bugs that a campaign must find still match the code.
import assert from "node:assert/strict";
import { test } from "node:test";
import { occurrences } from "../../test/support/patched-tree.js";
import { PLANTS } from "./planted.js";

test("every text that a planted bug replaces occurs once in the compiled code", () => {
  for (const [name, plant] of Object.entries(PLANTS)) assert.equal(occurrences(plant), 1, name);
});

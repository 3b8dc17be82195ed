// The table has every search that exists, and the manual lists it. `test/ci/` checks that something runs each.
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join, sep } from "node:path";
import { test } from "node:test";
import { ROOT, readText } from "../../test/support/checkout.js";
import { readOptions } from "./options.js";
import { isSeeded, runsOf, SEARCHES, SUITES } from "./searches.js";

test("every search in verify/ is in the table", () => {
  const table = readText("verify/search/searches.ts");
  const unlisted = readdirSync(join(ROOT, "verify"), { recursive: true, encoding: "utf8" })
    .map((path) => path.replaceAll(sep, "/"))
    .filter((path) => /\/(?:main|search)\.ts$/.test(path) && !table.includes(`"../${path.slice(0, -3)}.js"`))
    .map((path) => path.split("/")[0]);
  // The model checker and the planted bugs have npm scripts of their own.
  assert.deepEqual(new Set(unlisted), new Set(["explore", "mutants", "search"]));
});

test("every search with seeds gets new ones at night, and the manual has each search", () => {
  const manual = readText("docs/internals/verification.md");
  for (const [name, { suites }] of SEARCHES) {
    assert.ok(manual.includes(`\n| \`${name}\` |`), name);
    // `sessions` is a part of `sqlite`.
    if (isSeeded(name) && name !== "sessions") assert.ok(suites.nightly, name);
  }
});

test("every suite has options that the runner takes", () => {
  for (const run of SUITES.flatMap((suite) => runsOf(suite))) {
    const args = run.split(" ");
    if (isSeeded(args[0]!)) assert.equal(readOptions(args).name, args[0]);
  }
});

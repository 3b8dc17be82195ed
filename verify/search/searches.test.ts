// The table has every search that exists, each of its suites is run by something, and the manual lists it.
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

test("every search runs at night, those with seeds also in CI, and the manual has each", () => {
  const manual = readText("docs/internals/verification.md");
  for (const [name, { suites }] of SEARCHES) {
    assert.ok(manual.includes(`\n| \`${name}\` |`), name);
    // It is a part of `sqlite`.
    if (name === "sessions") continue;
    assert.ok(suites.nightly, name);
    assert.ok(suites.ci || !isSeeded(name), name);
  }
});

test("every suite is run, with options that the runner takes", () => {
  const scripts = ["package.json", ".ci/run", ".ci/nightly"].map((path) => readText(path)).join("\n");
  assert.ok(readText("test/check/main.ts").includes('runsOf("check")'));
  for (const suite of [...SUITES.filter((name) => name !== "check"), "ci --time real", "ci --time virtual"])
    assert.match(scripts, new RegExp(`suite ${suite}(?:\\n|"| &&| \\|)`), suite);
  assert.deepEqual([...runsOf("ci", "real"), ...runsOf("ci", "virtual")].sort(), runsOf("ci").sort());
  for (const run of SUITES.flatMap((suite) => runsOf(suite))) {
    const args = run.split(" ");
    if (isSeeded(args[0]!)) assert.equal(readOptions(args).name, args[0]);
  }
});

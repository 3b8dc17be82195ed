// `.ci/nightly` with stand-ins for npm and the other programs: which commands it runs, and what it makes of failures.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { test } from "node:test";
import { TARGET_NAMES } from "../../verify/fuzz/campaign.js";
import { runsOf } from "../../verify/search/searches.js";
import { ROOT, readText } from "../support/checkout.js";
import { run } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";

interface Night {
  readonly status: number | string;
  /** The commands in the table at the end, except the build. */
  readonly steps: readonly string[];
  readonly stderr: string;
}

/** npm fails if its arguments are `env.FAILING`. The other programs are there so that nothing has to be installed. */
async function night(parts: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<Night> {
  const bin = scratchFolder();
  for (const name of ["npm", "cc", "curl", "g++", "go", "make", "openssl", "python3"])
    writeFileSync(join(bin, name), '#!/bin/sh\n[ "$*" != "$FAILING" ]\n', { mode: 0o755 });
  const PATH = bin + delimiter + process.env.PATH;
  const { status, stdout, stderr } = await run("bash", [".ci/nightly", ...parts], {
    cwd: ROOT,
    env: { PATH, KEEP_GOING: "", MINUTES: "", FAILING: "nothing", ...env },
  });
  const rows = [...stdout.matchAll(/^(?: +\d+:\d\d){3} {2}(.*)/gm)].map(([, step]) => step!);
  return { status, steps: rows.filter((step) => step !== "npm run build"), stderr };
}

test("the nightly script runs the given parts, and a failure hides none of the later steps", async () => {
  const { status, steps } = await night(["etcd", "mutants"], { FAILING: "run test:etcd" });
  assert.deepEqual([status, steps], [1, ["npm run test:etcd  FAILED", "npm run mutants"]]);
});

test("the nightly script runs no part after a failed build", async () => {
  const { status, steps } = await night(["etcd"], { FAILING: "run build" });
  assert.deepEqual([status, steps], [1, ["npm run build  FAILED"]]);
});

test("the nightly script refuses an unknown part or a wrong time before it runs anything", async () => {
  for (const [part, MINUTES] of [
    ["etc", ""],
    ["etcd sqlite", ""],
    ["campaigns", "0"],
    ["campaigns", "1.5"],
  ] as const) {
    const { status, steps, stderr } = await night([part], { MINUTES });
    assert.deepEqual([status, steps], [2, []]);
    assert.match(stderr, MINUTES === "" ? /no part etc/ : /MINUTES must be/);
  }
});

test("every part of the nightly script can be named, and is in CONTRIBUTING.md", () => {
  const script = readText(".ci/nightly");
  const parts = [...script.matchAll(/^part_(\w+)\(\)/gm)].map(([, name]) => name!);
  assert.deepEqual(/^PARTS=\(([^)]*)\)/m.exec(script)![1]!.match(/\w+/g), parts);
  const [section] = readText("CONTRIBUTING.md").split("### The nightly script")[1]!.split("\n#");
  for (const part of parts) assert.ok(section!.includes(`\`${part}\``), part);
});

/** The names of the searches in these commands, or in these runs of a suite. */
const namesIn = (runs: readonly string[]): string[] =>
  runs.map((each) => each.replace(/^.*npm run sim -- /, "").split(" ")[0]!).sort();

test("two parts of the nightly script share the runs of its suites", async () => {
  const { status, steps } = await night(["campaigns", "damage"]);
  assert.equal(status, 0);
  assert.deepEqual(namesIn(steps), namesIn([...runsOf("nightly"), ...runsOf("nightly-better-sqlite3")]));
});

test("with MINUTES, every campaign runs, and their times add up to that", async () => {
  const whole = await night(["campaigns"]);
  const { steps } = await night(["campaigns"], { MINUTES: "15" });
  assert.deepEqual(new Set(namesIn(steps)), new Set(namesIn(whole.steps)));
  const seconds = steps.reduce((sum, step) => {
    const [, unit, amount] = / --(hours|seconds) ([\d.]+)$/.exec(step) ?? assert.fail(`${step} has no limit`);
    return sum + Number(amount) * (unit === "hours" ? 3600 : TARGET_NAMES.length);
  }, 0);
  assert.ok(seconds > 14 * 60 && seconds < 15.1 * 60, `${seconds} s`);
});

// The steps of `.ci/run`: no failure is lost, whether in a function or in the background, and the summary adds up.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ROOT } from "../support/checkout.js";
import { run } from "../support/process.js";

async function runSteps(script: string): Promise<[status: number | string, summary: string, output: string]> {
  const all = `set -euo pipefail; source .ci/steps.sh; open_steps; ${script}`;
  const { status, stdout } = await run("bash", ["-c", all], { cwd: ROOT, env: { KEEP_GOING: "" } });
  return [
    status,
    /^(.*), in \d+ s\n$/.exec(stdout.slice(stdout.lastIndexOf("\n", stdout.length - 2) + 1))![1]!,
    stdout,
  ];
}

test("the summaries of all steps are added up, and each step has a row in the table", async () => {
  const [status, summary, output] = await runSteps(
    "begin job 19 step echo pass 2; step echo '# pass 3'; finish job",
  );
  assert.deepEqual([status, summary], [0, "5 passed, 0 failed"]);
  assert.equal(output.match(/^( +\d+:\d\d){3} {2}echo/gm)?.length, 2);
});

test("the table shows the slowest files of each step", async () => {
  const [, , output] = await runSteps(
    `six() { printf '%s\\n' '9 a' '75 b and 2 more' '1 c' '10 d' '2 e' '3 f' >$TEST_TIMES_FILE; }; step six; step true`,
  );
  assert.match(output, /six\n +1:15 +b and 2 more\n +0:10 +d\n +0:09 +a\n +0:03 +f\n +0:02 +e\n.* true\n/);
});

test("a run that takes longer than its budget passes with a warning", async () => {
  for (const [settings, isWarned] of [
    ["budget_minutes=60; SECONDS=3601", true],
    ["budget_minutes=60; SECONDS=1800", false],
    ["SECONDS=9000", false],
  ] as const) {
    const [status, summary, output] = await runSteps(`${settings}; step echo pass 1`);
    assert.deepEqual([status, summary], [0, "1 passed, 0 failed"]);
    assert.equal(/^Warning: this run took/m.test(output), isWarned, settings);
  }
});

test("the first failure ends the run, wherever it is", async () => {
  for (const script of [
    "step false",
    "two() { false; true; }; step two",
    `printf 'true\\nfalse\\ntrue\\n' >$scratch/list; begin job 0 parallel_steps 2 $scratch/list; finish job`,
    "two() { step false; step true; }; begin job 0 two; finish job",
    `printf 'false\\necho pass 1\\n' >$scratch/list; serial_steps $scratch/list`,
    `one() { while kill -0 $! 2>/dev/null; do sleep 0.01; done; }; echo one >$scratch/list; begin job 0 step false; serial_steps $scratch/list`,
  ]) {
    const [status, summary, output] = await runSteps(`${script}; step echo pass 1`);
    assert.deepEqual([status, summary], [1, "0 passed, 1 failed"], script);
    assert.match(output, /FAILED/);
  }
});

test("a step counts once, whichever forms of a summary it prints", async () => {
  const [, summary] = await runSteps(
    "step echo 12 passed, 0 failed; step printf 'pass 3\\n3 passed, 0 failed\\n'",
  );
  assert.equal(summary, "15 passed, 0 failed");
});

test("with KEEP_GOING, the steps after a failure run, and the run still fails", async () => {
  for (const script of ["step false", "begin job 0 step false; finish job"]) {
    const [status, summary] = await runSteps(`KEEP_GOING=1; ${script}; step echo pass 1`);
    assert.deepEqual([status, summary], [1, "1 passed, 1 failed"], script);
  }
});

test("each of several parallel steps runs once", async () => {
  const [status, summary] = await runSteps(
    "printf 'echo pass %s\\n' 1 10 100 1000 >$scratch/list; parallel_steps 3 $scratch/list",
  );
  assert.deepEqual([status, summary], [0, "1111 passed, 0 failed"]);
});

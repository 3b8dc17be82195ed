// scripts/test.js in a small project of its own: one summary counts all tests, also those that need a newer Node.js.
import assert from "node:assert/strict";
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../support/checkout.js";
import { run } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";

/** Each file has one test with the given body. */
function runTests(bodies: Record<string, string>, ...args: string[]): ReturnType<typeof run> {
  const cwd = scratchFolder();
  for (const name of ["scripts", "package.json"])
    cpSync(join(ROOT, name), join(cwd, name), { recursive: true });
  symlinkSync(join(ROOT, "node_modules"), join(cwd, "node_modules"));
  mkdirSync(join(cwd, "dist"));
  for (const [name, body] of Object.entries(bodies)) {
    const text = `import { test } from "node:test"; test("${name}", async () => { ${body} });`;
    writeFileSync(join(cwd, `dist/${name}.test.js`), text);
  }
  // With this variable, a nested test run would report to this one.
  return run(process.execPath, ["scripts/test.js", ...args], { cwd, env: { NODE_TEST_CONTEXT: undefined } });
}

test("one summary has the quick tests of both versions of Node.js, with the reason for each failure", async () => {
  const { status, stdout } = await runTests({
    plain: "",
    "plain.nightly": "",
    "sqlite-good": 'await import("node:sqlite");',
    "sqlite-bad": 'throw new Error("the reason");',
  });
  assert.equal(status, 1);
  assert.deepEqual(stdout.match(/\b(pass|fail) \d+/g), ["pass 2", "fail 1"]);
  assert.match(stdout, /failing tests:.*sqlite-bad.*the reason/s);
});

test("a test process that dies on the newer Node.js fails the run", async () => {
  const { status, stdout } = await runTests({ sqlite: 'process.kill(process.pid, "SIGKILL");' });
  assert.equal(status, 1);
  assert.match(stdout, /\bfail 1\b/);
});

test("--except runs the rest of one suite", async () => {
  const { stdout } = await runTests({ kept: "", "kept.nightly": "", guide: "" }, "--except", "guide");
  assert.deepEqual(stdout.match(/(?<=✔ )\S+/g), ["kept"]);
});

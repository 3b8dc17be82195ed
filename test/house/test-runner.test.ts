// scripts/test.js in a small project of its own: one summary counts all tests.
import assert from "node:assert/strict";
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../support/checkout.js";
import { run } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";

/** Each file has one test with the given body. */
function runTests(bodies: Record<string, string>, args: string[] = [], env = {}): ReturnType<typeof run> {
  const cwd = scratchFolder();
  for (const name of ["scripts", "package.json", "dist/test/support/suites.js"])
    cpSync(join(ROOT, name), join(cwd, name), { recursive: true });
  symlinkSync(join(ROOT, "node_modules"), join(cwd, "node_modules"));
  for (const [name, body] of Object.entries(bodies)) {
    const text = `import { test } from "node:test"; test("${name}", async () => { ${body} });`;
    const path = join(cwd, `dist/${name}.test.js`);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }
  // With this variable, a nested test run would report to this one.
  return run(process.execPath, ["scripts/test.js", ...args], {
    cwd,
    env: { NODE_TEST_CONTEXT: undefined, ...env },
  });
}

test("one summary has all quick tests, with the reason for each failure", async () => {
  const { status, stdout } = await runTests({
    plain: "",
    "plain.large": "",
    good: "",
    bad: 'throw new Error("the reason");',
  });
  assert.equal(status, 1);
  assert.deepEqual(stdout.match(/\b(pass|fail) \d+/g), ["pass 2", "fail 1"]);
  assert.match(stdout, /failing tests:.*bad.*the reason/s);
});

test("a test process that dies fails the run", async () => {
  const { status, stdout } = await runTests({ killed: 'process.kill(process.pid, "SIGKILL");' });
  assert.equal(status, 1);
  assert.match(stdout, /\bfail 1\b/);
});

test("a file's name decides its suite, and no folder but test/system/ does", async () => {
  const files = ["search/a", "search/b.tools", "c.search", "test/system/d", "test/system/e.large"];
  const bodies = Object.fromEntries(files.map((name) => [name, ""]));
  for (const [i, suite] of ["--quick", "--tools", "--search", "--system", "--large"].entries()) {
    const { stdout } = await runTests(bodies, [suite]);
    assert.deepEqual(stdout.match(/(?<=✔ )\S+/g), [files[i]]);
  }
});

test("the time of each process goes into the file that CI names, which the tests do not see", async () => {
  const TEST_TIMES_FILE = join(scratchFolder(), "times");
  const body = 'if (process.env.TEST_TIMES_FILE) throw new Error("inherited");';
  const { status } = await runTests({ a: body, b: body, "other/sqlite": body }, [], { TEST_TIMES_FILE });
  assert.equal(status, 0);
  const names = readFileSync(TEST_TIMES_FILE, "utf8").match(/(?<=^\d+ ).*/gm);
  assert.deepEqual(names?.sort(), ["dist/a.test.js and 1 more", "dist/other/sqlite.test.js"]);
});

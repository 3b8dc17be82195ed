// Nothing is left out of CI for good: every file of tests, search and test program is in the core, in a shift, or at
// least in the nightly script.
import assert from "node:assert/strict";
import { posix } from "node:path";
import { test } from "node:test";
import { runsOf, SEARCHES, SUITES } from "../../verify/search/searches.js";
import { readSources } from "../house/sources.js";
import { ROOT, readText } from "../support/checkout.js";
import { run } from "../support/process.js";
import { CORE, PARTS, SHIFTS } from "./parts.js";
import { claimOn, partsFor, planFor, shiftOfCommit, slowTests } from "./plan.js";

const ALL = planFor([...PARTS.keys()]);
const STEPS = [...ALL.foreground, ...ALL.background];

test("every file of tests is quick, or belongs to the core or a shift", () => {
  assert.ok(CORE.commands.includes("npm test"));
  assert.deepEqual(
    slowTests().filter((path) => claimOn(path) === undefined),
    [],
    "give these a place in test/ci/parts.ts",
  );
  assert.equal(claimOn("test/system/a-new-product.test.ts"), undefined, "no pattern matches everything");
  const planned = [...ALL.tests].flatMap(([name, files]) => (STEPS.includes(`tests ${name}`) ? files : []));
  assert.deepEqual(
    planned.sort(),
    slowTests()
      .map((path) => `dist/${path.replace(/\.tsx?$/, ".js")}`)
      .sort(),
  );
});

test("every pattern decides the place of some file", () => {
  const claims = slowTests().map((path) => claimOn(path));
  for (const [name, { tests }] of PARTS)
    for (const pattern of tests)
      assert.ok(
        claims.some((claim) => claim?.part === name && claim.pattern === pattern),
        `${name}: ${pattern}`,
      );
});

test("the core has the regressions, the released formats, the rolling upgrades and the system tests of synod run", () => {
  const always = /regressions\.|format\/released|upgrade(\.system)?\.test|^test\/volume\/.*\.system\./;
  for (const path of slowTests().filter((each) => always.test(each)))
    assert.equal(claimOn(path)?.part, "core", path);
});

test("every scenario file is in a folder that a test of the core reads", () => {
  const outside = readSources(/\.scenario$/).filter(
    ({ path }) => !path.startsWith("verify/sim/regressions/"),
  );
  assert.deepEqual(outside, []);
});

test("every search runs in one part of CI, or else at night", () => {
  const runs = STEPS.flatMap((step) => /^npm run sim -- (.*)/.exec(step)?.[1] ?? []);
  assert.deepEqual(runs.sort(), runsOf("ci").sort());
  const neverRun = [...SEARCHES].filter(([, { suites }]) => !suites.ci && !suites.nightly);
  assert.deepEqual(
    neverRun.map(([name]) => name),
    ["sessions"],
    "only this one, which is a part of `sqlite`",
  );
  for (const suite of SUITES.filter((name) => name.startsWith("ci-")))
    assert.ok(
      STEPS.some((step) => step.endsWith(`npm run sim -- --suite ${suite}`)),
      suite,
    );
});

test("no search with real time is starved in the background", () => {
  for (const step of ALL.background) assert.ok(!SEARCHES.get(step.split(" ")[4]!)!.usesRealTime, step);
});

test("every program of tests runs in CI", () => {
  const { scripts } = JSON.parse(readText("package.json"));
  const sources = readSources(/(?<!\.test)\.ts$/, ["test"]);
  const tests = readSources(/\.test\.ts$/, ["test"]);
  // These are tools, and `test:etcd` starts the Go client.
  const others = ["test/check/main.ts", "test/ci/main.ts", "test/go/client/main.ts"];
  const programs = sources
    .filter(({ path, text }) => path.endsWith("/main.ts") || /^(test|describe)\(/m.test(text))
    .map(({ path }) => path)
    .filter((path) => !others.includes(path));
  assert.ok(programs.includes("test/playground/chat.ts") && programs.includes("test/release/walk.ts"));

  const isRun = (path: string): boolean => {
    const { dir, name } = posix.parse(path);
    const compiled = `dist/${dir}/${name}.js`;
    const isStartedByNeighbour = sources.some(
      (other) => posix.dirname(other.path) === dir && new RegExp(`"(\\./)?${name}\\.js"`).test(other.text),
    );
    const isImportedByTest = tests.some(
      (other) => posix.dirname(other.path) === dir && other.text.includes(`\nimport "./${name}.js";`),
    );
    return (
      isStartedByNeighbour ||
      isImportedByTest ||
      STEPS.some((step) => {
        const words = step.split(" ");
        const script = words.map((word) => scripts[word] ?? "").join(" ");
        // A program such as `test:release` takes the names of its parts.
        const isNamed = script.includes(`dist/${dir}/main.js`) && (name === "main" || words.includes(name));
        return isNamed || words.includes(compiled);
      })
    );
  };
  assert.deepEqual(
    programs.filter((path) => !isRun(path)),
    [],
  );
});

test("every need can be installed", async () => {
  const functions = ALL.needs.map((need) => `need_${need}`).join(" ");
  const { status } = await run("bash", ["-c", `source .ci/install.sh; declare -F ${functions}`], {
    cwd: ROOT,
  });
  assert.equal(status, 0);
});

test("the hosted workflow has a job for each part, and CONTRIBUTING.md a row", () => {
  const jobs = /part:\s*\[([^\]]*)\]/.exec(readText(".github/workflows/tests.yaml"))![1]!;
  assert.deepEqual(jobs.match(/\w+/g), [...PARTS.keys()]);
  const [table] = readText("CONTRIBUTING.md").split("| part | what it runs |")[1]!.split("\n\n");
  assert.deepEqual(table!.match(/(?<=^\| `)\w+/gm), [...PARTS.keys()]);
});

test("the commit decides the shift, and each shift gets its share of commits", () => {
  const names = Object.keys(SHIFTS);
  const hashes = names.map((_, i) => (0xfffffff0 + i).toString(16).padEnd(40, "a"));
  assert.deepEqual(hashes.map(shiftOfCommit).sort(), names.sort());
  for (const hash of hashes)
    assert.deepEqual(
      partsFor([], false, () => hash),
      ["core", shiftOfCommit(hash)],
    );
});

test("names choose the shifts, and the core runs unless --no-core leaves it out", () => {
  const parts = (names: string[], skipsCore = false) =>
    partsFor(names, skipsCore, () => assert.fail("no commit"));
  assert.deepEqual(parts(["volume"]), ["core", "volume"]);
  assert.deepEqual(parts(["volume", "core", "volume"]), ["core", "volume"]);
  assert.deepEqual(parts(["core"]), ["core"]);
  assert.deepEqual(parts(["volume"], true), ["volume"]);
  assert.deepEqual(parts(["all"]), [...PARTS.keys()]);
  assert.deepEqual(parts(["all"], true), Object.keys(SHIFTS));
  assert.throws(() => parts(["volum"]), /there is no shift volum/);
  assert.throws(() => parts([], true), /--no-core needs/);
});

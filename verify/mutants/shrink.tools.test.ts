// With a planted bug, a seed fails. Its shrunk scenario fails the same way in the copy with the bug, and passes in one
// without it.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { PatchedTree } from "../../test/support/patched-tree.js";
import { invariantOf } from "../sim/runs/shrink.js";
import { MUTANTS } from "./mutants.js";
import { plant } from "./plant.js";

function run(
  { directory }: PatchedTree,
  program: string,
  ...args: string[]
): { status: number | null; out: string } {
  const { status, stdout } = spawnSync(process.execPath, [join(directory, "dist", program), ...args], {
    encoding: "utf8",
    cwd: directory,
  });
  return { status, out: stdout };
}

function violationOf(out: string): string | null {
  return (JSON.parse(out) as { violation: string | null }).violation;
}

test("a failure caused by a planted bug shrinks to a scenario of a few lines", () => {
  const planted = plant(MUTANTS.find(({ name }) => name === "M13")!);
  const sound = plant(null);
  try {
    const campaign = run(planted, "verify/mutants/until-broken.js", "0", "1", "40").out;
    const { by, violation } = JSON.parse(campaign) as { by: string; violation: string };
    const seed = by.replace("seed ", "");
    const file = join(planted.directory, "left.scenario");
    assert.equal(run(planted, "verify/search/main.js", "--seed", seed, "--shrink", file).status, 1);
    const again = run(planted, "verify/search/main.js", "--scenario", file);
    assert.equal(again.status, 1);
    assert.equal(invariantOf(violationOf(again.out)!), invariantOf(violation));
    const text = readFileSync(file, "utf8");
    assert.ok(text.includes(`breaks    ${violationOf(again.out)!.replace(/\s+/g, " ")}\n`), text);
    assert.ok(text.split("\n").filter((line) => / s {2}/.test(line)).length <= 10, text);
    const without = run(sound, "verify/search/main.js", "--scenario", file);
    assert.deepEqual([without.status, violationOf(without.out)], [0, null]);
  } finally {
    planted.remove();
    sound.remove();
  }
});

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
    const violationAt = (seed: string) =>
      violationOf(run(planted, "verify/search/main.js", "--seed", seed).out);
    const seed = Array.from({ length: 40 }, (_, i) => String(i + 1)).find(violationAt)!;
    const violation = violationAt(seed)!;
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

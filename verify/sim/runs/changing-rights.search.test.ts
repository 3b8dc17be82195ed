// Reads and writes follow rights that change under faults. SEED chooses other runs.
import assert from "node:assert/strict";
import { test } from "node:test";
import { SEED } from "../../../test/support/seeded.js";
import { changeRights } from "./changing-rights.js";

const RUNS = 6;
const drain = () => new Promise<void>((resolve) => process.nextTick(resolve));

test("every replica judges by the rights of the moment, whatever fails", async () => {
  const reached = new Set<string>();
  for (let seed = SEED * RUNS; seed < (SEED + 1) * RUNS; seed += 1) {
    const world = await changeRights({ seed, drain });
    assert.equal(world.violation?.message, undefined, `seed ${seed}: ${world.violation?.message}`);
    for (const what of world.reached.keys()) reached.add(what);
  }
  for (const kind of ["read", "write"]) {
    for (const verdict of ["allowed", "denied"])
      assert.ok(reached.has(`a ${kind} of a by ann is ${verdict}`));
  }
});

test("the same seed gives the same run", async () => {
  const [first, second] = [
    await changeRights({ seed: SEED, drain }),
    await changeRights({ seed: SEED, drain }),
  ];
  assert.equal(first.hash, second.hash);
});

// Shrinking by leaving out faults, on a search whose bug is known.
import assert from "node:assert/strict";
import { test } from "node:test";
import { injects } from "./current-run.js";
import type { Search } from "./search.js";
import { shrinkSeed } from "./shrink-seed.js";
import { trySeed } from "./try-seed.js";

const search: Search = {
  situations: [],
  fullCampaign: 1,
  async run() {
    const injected = [..."abcdefghi"].filter(injects).join("");
    if (/c.*g/.test(injected)) throw new Error(`agreement: after ${injected}`);
    return { failure: injected === "" ? new Error("progress: another bug") : null };
  },
};

test("only the faults remain without which the same invariant holds", async () => {
  assert.deepEqual(await shrinkSeed(search, { seed: 4, seconds: Number.POSITIVE_INFINITY, file: "" }), {
    summary: "shrunk to 2 of 9 faults",
    replay: "--seed 4 --faults 3,7",
  });
});

test("a shrunk run is replayed with the numbers of its faults, and the next run has all again", async () => {
  const lines: string[] = [];
  const { violation } = await trySeed(search, 4, { faults: [3, 7], trace: (line) => lines.push(line) });
  assert.equal(violation, "agreement: after cg");
  assert.equal((await trySeed(search, 4)).violation, "agreement: after abcdefghi");
  assert.deepEqual(lines, ["--------- fault 3: c", "--------- fault 7: g"]);
});

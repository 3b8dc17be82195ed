// The sums of a campaign: extremes, seeds that did too little, and what a full campaign must reach.
import assert from "node:assert/strict";
import { test } from "node:test";
import { outcomeOf } from "../sim/cli/search.js";
import type { RunResult } from "../sim/runs/run.js";
import { summaryOf } from "./campaign-summary.js";
import { addSeed, noSums, type Sums, shortcomings } from "./campaign-sums.js";
import { trySeed } from "./try-seed.js";

const DEMANDS = { situations: ["fault kill", "lost accept"], fullCampaign: 3 };
const USUAL: RunResult = {
  seed: 0,
  violation: null,
  hash: "",
  virtualMs: 61_000,
  healedAt: 60_000,
  events: 100,
  operations: 650,
  faults: { kill: 5, pause: 4, loss: 3 },
  reached: new Map([["lost accept", 2]]),
  recoveryMs: 900,
  history: [],
};

async function sumsOf(...runs: Partial<RunResult>[]): Promise<Sums> {
  const search = { ...DEMANDS, run: async (seed: number) => outcomeOf({ ...USUAL, ...runs[seed - 1] }) };
  const sums = noSums();
  for (let seed = 1; seed <= runs.length; seed += 1) addSeed(sums, await trySeed(search, seed));
  return sums;
}

test("the figures ignore seeds that failed, and the summary says how to replay those", async () => {
  const sums = await sumsOf({}, { operations: 700 }, { violation: "agreement: slot 3", operations: 7 });
  assert.deepEqual(sums.broken, [{ seed: 3, violation: "agreement: slot 3" }]);
  assert.deepEqual(shortcomings(sums, DEMANDS), []);
  const summary = summaryOf(
    { name: "leases", build: "", first: 1, last: 3, next: 4, open: [], sums },
    DEMANDS,
  );
  assert.match(summary, /^operations: 650 to 700, 675 on average$/m);
  assert.match(summary, /^ +3 {2}fault kill$/m);
  assert.match(summary, /^2 passed, 1 failed\nreplay: npm run sim -- leases --seed 3 --trace$/m);
});

test("a seed that did too little fails the campaign", async () => {
  const sums = await sumsOf(
    { virtualMs: 59_999 },
    { operations: 599 },
    { faults: { kill: 4, pause: 3, loss: 2 } },
    { faults: { kill: 9, pause: 3 } },
  );
  assert.deepEqual(shortcomings(sums, DEMANDS), [
    "seed 1 has fewer than 60 virtual seconds",
    "seed 2 has fewer than 600 operations",
    "seed 3 has fewer than 10 faults",
    "seed 4 has fewer than 3 kinds of faults",
  ]);
});

test("only a full campaign must reach everything", async () => {
  const dull = { reached: new Map() };
  assert.deepEqual(shortcomings(await sumsOf(dull, dull), DEMANDS), []);
  assert.deepEqual(shortcomings(await sumsOf(dull, dull, {}), DEMANDS), []);
  assert.deepEqual(shortcomings(await sumsOf(dull, dull, dull), DEMANDS), ["never reached: lost accept"]);
});

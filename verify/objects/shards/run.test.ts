// Runs must be repeatable, even with the real files of a backup. `npm run sim:shards` has the campaign.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runShards } from "./run.js";

test("a seed gives the same run every time", async () => {
  const traces: string[][] = [[], []];
  for (const trace of traces) assert.ifError((await runShards(94, (line) => trace.push(line))).failure);
  assert.deepEqual(traces[0], traces[1]);
});

test("a copy that has started twice with an empty folder is replaced", async () => {
  const trace: string[] = [];
  assert.ifError((await runShards(1780, (line) => trace.push(line))).failure);
  const starts = trace.filter((line) => line.endsWith("creates d/shards/0-4"));
  assert.equal(starts.length, 2, "the seed no longer reaches this case: find another");
});

// Runs must be repeatable, even with the real files of a backup. `npm run sim:shards` has the campaign.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runShards } from "./run.js";

test("a seed gives the same run every time", async () => {
  const traces: string[][] = [[], []];
  for (const trace of traces) assert.ifError((await runShards(94, (line) => trace.push(line))).failure);
  assert.deepEqual(traces[0], traces[1]);
});

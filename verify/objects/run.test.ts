// Runs must be repeatable, although every node has its own random numbers. `npm run sim:objects` has the campaign.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runObjects } from "./run.js";

test("a seed gives the same run every time", async () => {
  const traces: string[][] = [[], []];
  for (const trace of traces) assert.ifError((await runObjects(7, (line) => trace.push(line))).failure);
  assert.deepEqual(traces[0], traces[1]);
});

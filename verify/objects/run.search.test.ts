// Runs must be repeatable, although every node has its own random numbers. `npm run sim -- objects` has the campaign.

import assert from "node:assert/strict";
import { test } from "node:test";
import { traceOf } from "../search/current-run.js";
import { runObjects } from "./run.js";

test("a seed gives the same run every time", async () => {
  assert.deepEqual(await traceOf(() => runObjects(7)), await traceOf(() => runObjects(7)));
});

// A few runs of the client's search. `npm run sim -- client` has the campaign.

import assert from "node:assert/strict";
import { test } from "node:test";
import { traceOf } from "../search/current-run.js";
import { runClients } from "./run.js";

test("a seed passes, and gives the same run after another one has run", async () => {
  const first = await traceOf(() => runClients(1));
  assert.notDeepEqual(await traceOf(() => runClients(2)), first);
  assert.deepEqual(await traceOf(() => runClients(1)), first);
});

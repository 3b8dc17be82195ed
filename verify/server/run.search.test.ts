// A few runs of the simulated server. `npm run sim -- server` has the campaign.

import assert from "node:assert/strict";
import { test } from "node:test";
import { traceOf } from "../search/current-run.js";
import { runServer } from "./run.js";
import { search } from "./search.js";

test("a seed passes, and gives the same run after another one has run", async () => {
  const first = await traceOf(() => search.run(1));
  assert.notDeepEqual(await traceOf(() => search.run(2)), first);
  assert.deepEqual(await traceOf(() => search.run(1)), first);
});

for (const [seed, what] of [
  [96, "a first member of the old release may stop if the first leader has never met it"],
  [600233, "a member that stops during a leadership transfer leaves no timer behind"],
  [570652, "a first member that starts after authentication was turned on gives a stranger no watch"],
  [571420, "a member that has stopped in order gets its vote back from a leader of an earlier version"],
] as const)
  test(what, async () => assert.equal((await runServer(seed)).violation, null));

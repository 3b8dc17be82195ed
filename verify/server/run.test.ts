// A few runs of the simulated server. `npm run sim:server` has the campaign.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runServer } from "./run.js";

test("a seed passes, and gives the same run after another one has run", async () => {
  const traces: string[][] = [[], [], []];
  for (const [i, seed] of [1, 2, 1].entries())
    assert.equal((await runServer(seed, (line) => traces[i]!.push(line))).violation, null);
  assert.deepEqual(traces[2], traces[0]);
  assert.notDeepEqual(traces[1], traces[0]);
});

for (const [seed, what] of [
  [570652, "a first member that starts after authentication was turned on gives a stranger no watch"],
  [571420, "a member that has stopped in order gets its vote back from a leader of an earlier version"],
] as const)
  test(what, async () => assert.equal((await runServer(seed)).violation, null));

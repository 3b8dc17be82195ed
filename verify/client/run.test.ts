// A few runs of the client's search. `npm run sim:client` has the campaign.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runClients } from "./run.js";

test("a seed passes, and gives the same run after another one has run", async () => {
  const traceOf = async (seed: number): Promise<string[]> => {
    const lines: string[] = [];
    assert.equal((await runClients(seed, (line) => lines.push(line))).failure, null);
    return lines;
  };
  const first = await traceOf(1);
  assert.notDeepEqual(await traceOf(2), first);
  assert.deepEqual(await traceOf(1), first);
});

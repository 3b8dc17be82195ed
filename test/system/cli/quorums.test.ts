// Quorum sizes from the command line: set at the first start, changed while the cluster works.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Running, startSynod } from "../../support/process.js";
import { RealCluster } from "../../support/real-cluster.js";

test("a write survives in every member if all must have it, until that is changed", async (t) => {
  const cluster = await RealCluster.start(3, { flags: ["--quorum-accept", "3"] });
  t.after(() => cluster.close());
  const client = (...args: readonly string[]): Running =>
    startSynod([...args, "--endpoints", cluster.endpoint(0)]);
  const refused = client("member", "quorums", "--accept", "1", "--prepare", "2");
  assert.equal(await refused.ended, 1);
  assert.match(refused.output, /must add up to at least 4/);
  await cluster.signal(2, "SIGKILL");
  assert.equal(await client("put", "key", "value", "--command-timeout", "1s").ended, 1);
  // A change is a command, too, so it needs the quorum that it changes.
  await cluster.restart(2, { flags: [] });
  assert.deepEqual((await client("member", "quorums", "--majority").succeeded()).split("\n"), [
    "writes need 2 members and survive 1 failures",
    "elections need 2 members and survive 1 failures",
  ]);
  await cluster.signal(2, "SIGKILL");
  await client("put", "key", "value").succeeded();
});

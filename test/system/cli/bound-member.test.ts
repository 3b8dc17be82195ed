// A member that cannot vote yet, because it may have granted a lease to an earlier leader, is not healthy.
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Running, startSynod } from "../../support/process.js";
import { RealCluster } from "../../support/real-cluster.js";
import { until } from "../../support/until.js";

test("endpoint health fails until a restarted member can vote, and endpoint status says why", async (t) => {
  const cluster = await RealCluster.start(3, { flags: ["--leader-lease", "10s"] });
  t.after(() => cluster.close());
  const at = (i: number, ...args: readonly string[]): Running =>
    startSynod([...args, "--endpoints", cluster.endpoint(i)]);
  const first = await cluster.leader();
  const next = (first + 1) % 3;
  const bound = (first + 2) % 3;
  await until(async () => (await cluster.metric(first, "synod_leader_lease_held")) === 1);
  const list = await at(first, "member", "list").succeeded();
  const [id] = list.match(new RegExp(`^\\w+(?=, started, replica-${next + 1})`, "m"))!;
  await cluster.signal(bound, "SIGKILL");
  await at(first, "move-leader", id).succeeded();
  await cluster.launch(bound).line("ready: ");
  const health = at(bound, "endpoint", "health");
  const status = at(bound, "endpoint", "status");
  assert.equal(await health.ended, 1);
  assert.match(health.output, /is not ready yet/);
  assert.match(await status.succeeded(), /cannot vote until the lease of an earlier leader has ended/);
  await cluster.ready();
  await at(bound, "endpoint", "health").succeeded();
});

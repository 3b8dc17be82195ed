// The limits of a cluster whose members have different flags, from the command line.
import assert from "node:assert/strict";
import { test } from "node:test";
import { startSynod } from "../../support/process.js";
import { RealCluster } from "../../support/real-cluster.js";
import { until } from "../../support/until.js";

test("the smallest quota of the members holds on all, until an operator sets another", async (t) => {
  const cluster = await RealCluster.start(3, {
    flags: ["--quota-backend-bytes", "9000", "--max-txn-ops", "500"],
  });
  t.after(() => cluster.close());
  const client = (...args: readonly string[]) => startSynod([...args, "--endpoints", cluster.endpoint(0)]);
  await client("put", "key", "x".repeat(2000)).succeeded();
  await cluster.signal(2, "SIGKILL");
  await cluster.restart(2, { flags: ["--quota-backend-bytes", "1000"] });
  await until(async () => (await cluster.metric(0, "etcd_server_quota_backend_bytes")) === 1000);
  const refused = client("put", "key", "value");
  assert.equal(await refused.ended, 1);
  assert.match(refused.output, /database space exceeded/);
  await until(() =>
    /--quota-backend-bytes is 9000 here, but the cluster's is 1000/.test(cluster.members[1]!.output),
  );
  const shown = await client("limits", "set", "quota-backend-bytes", "4000").succeeded();
  assert.deepEqual(shown.split("\n").slice(0, 2), [
    "quota-backend-bytes: 4000 (set by command; flags: replica-1=9000 replica-2=9000 replica-3=1000), used: 2035 (50 %)",
    "max-txn-ops: 500 (flags: replica-1=500 replica-2=500)",
  ]);
  await client("put", "key", "value").succeeded();
});

// The only test of the quick suite with a real cluster: processes, disks, sockets and a third-party client. Those in
// test/system/ go further.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Etcd3 } from "etcd3";
import { RealCluster } from "./support/real-cluster.js";

test("three members survive kill -9 of the leader, which then restarts and has every write", async (t) => {
  const cluster = await RealCluster.start(3);
  t.after(() => cluster.close());
  const clientOf = (i: number): Etcd3 => {
    const client = new Etcd3({ hosts: cluster.endpoint(i) });
    t.after(() => client.close());
    return client;
  };
  const leader = await cluster.leader();
  const survivor = clientOf((leader + 1) % 3);
  await survivor.put("before").value("1");
  await cluster.signal(leader, "SIGKILL");
  await survivor.put("after").value("2");
  await cluster.restart(leader);
  for (const i of cluster.members.keys()) {
    assert.deepEqual(await clientOf(i).getAll().strings(), { before: "1", after: "2" }, `at member ${i + 1}`);
  }
});

// Which replicas the leader asks to confirm reads that follow each other quickly (R1).
import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../core/cluster.js";

/** Replica 1 leads, and has just confirmed a read. The replicas with the highest ids answered first. */
function afterOneRead(replicas: number) {
  const cluster = new Cluster({ replicas, autoSync: true });
  cluster.elect(1);
  cluster.run(20);
  cluster.read(1);
  assert.deepEqual(asked(cluster), cluster.ids.slice(1));
  for (const id of asked(cluster).reverse()) answer(cluster, id);
  return cluster;
}

const asked = (cluster: Cluster) => cluster.ids.filter((id) => cluster.find(1, id, "heartbeat").length > 0);
const isWaiting = (cluster: Cluster) => cluster.core(1).state.reads.open.size > 0;

function answer(cluster: Cluster, id: number) {
  cluster.pass(1, id, "heartbeat");
  cluster.pass(id, 1, "heartbeatAck");
}

test("the next read asks only the quickest quorum, and needs all of it", () => {
  const cluster = afterOneRead(5);
  cluster.read(1);
  assert.deepEqual(asked(cluster), [4, 5]);
  answer(cluster, 4);
  assert.ok(isWaiting(cluster));
  answer(cluster, 5);
  assert.ok(!isWaiting(cluster));
});

test("if that quorum is silent, the others are asked after a tenth of the heartbeat interval", () => {
  const cluster = afterOneRead(3);
  cluster.read(1);
  assert.deepEqual(asked(cluster), [3]);
  cluster.island(1, 2);
  cluster.settle();
  assert.ok(isWaiting(cluster));
  // A message takes 1 ms each way.
  cluster.run(5 + 2);
  assert.ok(!isWaiting(cluster));
});

test("replicas outside the quorum keep hearing from the leader", () => {
  const cluster = afterOneRead(3);
  for (let ms = 0; ms < 1500; ms += 1) {
    cluster.read(1);
    cluster.run(1);
    for (const id of [2, 3]) assert.ok(cluster.now - cluster.core(id).state.election.heardAt <= 10);
  }
});

test("the answer of a distant replica counts, however many rounds the quorum has confirmed meanwhile", () => {
  const cluster = afterOneRead(3);
  cluster.run(10);
  cluster.read(1);
  const { heartbeats } = cluster.core(1).state;
  const { round } = heartbeats;
  for (let i = 0; i < 1000; i += 1) {
    answer(cluster, 3);
    cluster.read(1);
  }
  answer(cluster, 2);
  assert.equal(heartbeats.acked.get(2), round);
  assert.equal(heartbeats.ackedSentAt.get(2), cluster.now);
});

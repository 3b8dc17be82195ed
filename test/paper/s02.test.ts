// S2, propagate the chosen value: a proposer uses the value reported at the highest ballot instead of its own.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../core/cluster.js";

test("S2: a proposer proposes the value reported at the highest ballot, not its own", () => {
  const cluster = new Cluster({ replicas: 5, autoSync: true });
  // Replica 2 has voted for x at b1.1, 3 for y at b2.5, and 4 would like to propose a value of its own.
  cluster.electBy(1, 2, 3);
  cluster.propose(1, "x");
  cluster.pass(1, 2, "accept");
  cluster.electBy(5, 3, 4);
  cluster.propose(5, "y");
  cluster.pass(5, 3, "accept");
  cluster.flying = [];
  cluster.propose(4, "z");
  cluster.electBy(4, 2, 3);
  cluster.flying = cluster.flying.filter(({ from, to }) => from === 4 && (to === 2 || to === 3));
  cluster.settle();
  assert.deepEqual(cluster.executedAt(4), ["y", "z"]);
});

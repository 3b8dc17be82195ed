// Three real processes under load from the npm package etcd3 are killed, paused and restarted. Everything acknowledged
// is there, once, all replicas agree, and no read goes back in time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { checkHistory } from "../../../verify/sim/history/check.js";
import { type HistoryOperation, isLocal } from "../../../verify/sim/history/operation.js";
import { RealCluster } from "../../support/real-cluster.js";
import { Workload } from "./workload.js";

const ALL = [0, 1, 2];
/** How many puts each replica acknowledges before, during and after a fault. */
const PUTS = 50;

const allBut = (one: number): number[] => ALL.filter((i) => i !== one);

/** Runs `faults` under load on a new cluster, then checks everything that clients were told. */
async function underLoad(faults: (cluster: RealCluster, workload: Workload) => Promise<void>): Promise<void> {
  const cluster = await RealCluster.start(3);
  try {
    const workload = new Workload(cluster);
    try {
      await workload.servedBy(ALL, PUTS);
      await faults(cluster, workload);
      await workload.servedBy(ALL, PUTS);
    } finally {
      await workload.stop();
    }
    assert.ok(workload.acknowledged > 20, `only ${workload.acknowledged} puts were acknowledged`);
    assert.ok(workload.reads > 10, `only ${workload.reads} reads were answered`);
    await workload.check();
    forgedIsSeen(workload);
  } finally {
    await cluster.close();
  }
}

/** Makes sure that the check of the history would detect a single wrong answer. */
function forgedIsSeen({ calls }: Workload): void {
  const operations = [...calls.operations];
  const isRead = ({ request, outcome }: HistoryOperation) =>
    request.kind === "get" && !isLocal(request) && outcome.kind === "ok";
  const reads = operations.filter(isRead);
  const at = operations.indexOf(reads[Math.floor(reads.length / 2)]!);
  const response = { kind: "get", kvs: [] } as const;
  const revision = 1;
  operations[at] = { ...operations[at]!, outcome: { kind: "ok", revision, response } };
  assert.equal(checkHistory(operations).verdict, "violation");
  const changed = operations.filter(({ request }) => request.kind !== "get");
  assert.ok(
    new Set(changed.map(({ request }) => request.kind)).size === 3,
    "all kinds of requests are there",
  );
}

test("kill -9 of the leader: puts at the other replicas are delayed, none fails", async () => {
  await underLoad(async (cluster, workload) => {
    for (let round = 0; round < 3; round += 1) {
      const leader = await cluster.leader();
      const before = workload.failures.map((failures) => failures.length);
      await cluster.signal(leader, "SIGKILL");
      await workload.servedBy(allBut(leader), PUTS);
      for (const [i, failures] of workload.failures.entries()) {
        const own = failures.slice(before[i]!);
        if (i !== leader) assert.deepEqual(own, [], `puts at the surviving replica ${i + 1}`);
      }
      await cluster.restart(leader);
      await workload.servedBy([leader]);
    }
  });
});

test("kill -9 of a follower: clients of the others notice nothing", async () => {
  await underLoad(async (cluster, workload) => {
    const leader = await cluster.leader();
    const follower = (leader + 1) % 3;
    await cluster.signal(follower, "SIGKILL");
    await workload.servedBy(allBut(follower), PUTS);
    await cluster.restart(follower);
    for (const [i, failures] of workload.failures.entries()) {
      if (i !== follower) assert.deepEqual(failures, []);
    }
  });
});

test("kill -9 of all three: everything acknowledged is there after the restart", async () => {
  await underLoad(async (cluster, workload) => {
    for (let round = 0; round < 2; round += 1) {
      await Promise.all(ALL.map((i) => cluster.signal(i, "SIGKILL")));
      for (const i of ALL) cluster.launch(i);
      await cluster.ready();
      await workload.servedBy(ALL, PUTS);
    }
  });
});

test("SIGSTOP of the leader for five seconds: another one takes over, and the old one returns nothing stale", async () => {
  await underLoad(async (cluster, workload) => {
    const leader = await cluster.leader();
    await cluster.signal(leader, "SIGSTOP");
    const acknowledged = workload.acknowledged;
    await sleep(5000);
    assert.ok(workload.acknowledged > acknowledged, "the others go on");
    await cluster.signal(leader, "SIGCONT");
  });
});

test("a rolling restart with SIGTERM: no put at another replica fails", async () => {
  await underLoad(async (cluster, workload) => {
    for (const i of ALL) {
      const before = workload.failures.map((failures) => failures.length);
      await cluster.signal(i, "SIGTERM");
      await workload.servedBy(allBut(i), PUTS);
      for (const [other, failures] of workload.failures.entries()) {
        if (other !== i) assert.deepEqual(failures.slice(before[other]!), []);
      }
      await cluster.restart(i);
      await workload.servedBy([i]);
    }
  });
});

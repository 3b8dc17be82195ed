// Which delays of its event loop a replica reports, in virtual time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryCluster } from "../../../test/support/memory-cluster.js";
import type { ProcessLife } from "../../testing/virtual/process-life.js";
import { jsonMachine } from "../machine/json-machine.js";
import { reportBlockedLoop } from "./blocked-loop.js";

const machine = () => jsonMachine({ initial: {}, apply: () => null, query: () => null });

/** The event loop of replica `id` is idle, except during `block`. */
function watched<C, R, Q, A>(cluster: MemoryCluster<C, R, Q, A>, id: number) {
  const replica = cluster.replica(id);
  const life = replica.clock as ProcessLife;
  const reports: string[] = [];
  let busyMs = 0;
  replica.on("fault", ({ code, text }) => code === "EVENT_LOOP_BLOCKED" && reports.push(text));
  const ended = reportBlockedLoop(replica, () => life.now() - busyMs);
  async function suspend(ms: number): Promise<void> {
    life.isPaused = true;
    await cluster.clock.pass(ms);
    life.resume();
    await cluster.clock.pass(1000);
  }
  function block(ms: number): Promise<void> {
    busyMs += ms;
    return suspend(ms);
  }
  return { reports, ended, suspend, block };
}

for (const role of ["leader", "follower"] as const)
  test(`a ${role} reports how long it was blocked and what helps, at most once a minute`, async () => {
    const cluster = new MemoryCluster({ replicas: 3, machine });
    await cluster.startAll();
    const { reports, ended, block } = watched(cluster, await cluster[role]());
    await block(1500);
    await block(2000);
    assert.equal(reports.length, 1);
    assert.match(reports[0]!, /of replica \d was blocked for about 1500 ms.*worker thread.*raise electionMs/);
    await cluster.clock.pass(60_000);
    await block(700);
    assert.match(reports[1]!, /about 700 ms/);
    await cluster.closeAll();
    await cluster.clock.settle(ended);
  });

test("short blocks do not add up, and a process that is suspended while idle is not blamed", async () => {
  const cluster = new MemoryCluster({ replicas: 3, machine });
  await cluster.startAll();
  const { reports, block, suspend } = watched(cluster, 1);
  for (let i = 0; i < 3; i += 1) await block(400);
  await suspend(5000);
  assert.deepEqual(reports, []);
});

for (const [who, options] of [
  ["a single replica", { replicas: 1 }],
  ["a witness", { replicas: 3, witness: 3 }],
] as const)
  test(`${who} has no election to lose`, async () => {
    const cluster = new MemoryCluster({ ...options, machine });
    await cluster.startAll();
    const { reports, block } = watched(cluster, options.replicas);
    await block(1500);
    assert.deepEqual(reports, []);
  });

test("blocks count only after the start", async () => {
  const cluster = new MemoryCluster({ replicas: 3, machine });
  await cluster.start(1);
  const { reports, block } = watched(cluster, 1);
  await block(1500);
  for (const id of [2, 3]) await cluster.start(id);
  await cluster.clock.pass(5000);
  assert.equal(reports.length, 0);
  await block(1500);
  assert.equal(reports.length, 1);
});

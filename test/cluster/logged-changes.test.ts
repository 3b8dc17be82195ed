// Every change of the leader or the members, and every peer that is lost or back, is one line in each replica's log.
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import { MemoryCluster } from "../support/memory-cluster.js";

async function started(witness?: number, replicas = 3) {
  const lines = new Map<number, string[]>();
  const logger = (id: number) => {
    lines.set(id, []);
    const at = (level: string) => (_: object, text: string) => void lines.get(id)!.push(`${level} ${text}`);
    return { info: at("info"), warn: at("warn"), error: at("error") };
  };
  const machine = () =>
    jsonMachine({ initial: {}, apply: (_state, _command: null) => null, query: () => null });
  const c = new MemoryCluster({ replicas, later: 2, machine, logger, ...(witness && { witness }) });
  await c.startAll();
  /** What `id` logs during `work` and the next two seconds. */
  const during = async (id: number, work: () => unknown): Promise<string[]> => {
    lines.get(id)?.splice(0);
    await work();
    await c.clock.pass(2000);
    return lines.get(id)!;
  };
  await c.clock.pass(2000);
  const atStart = [...lines.get(1)!];
  return { c, during, atStart };
}

test("leaders and connections", async () => {
  const { c, during } = await started();
  const old = await c.leader();
  const [next, third] = c.ids.filter((id) => id !== old) as [number, number];
  const handOver = () => c.clock.settle(c.replica(old).transferLeadership(next));
  assert.deepEqual(await during(old, handOver), [`info replica ${next} leads`]);
  assert.deepEqual(await during(old, () => c.crash(third)), [`warn lost the connection to replica ${third}`]);
  assert.deepEqual(await during(old, () => c.crash(next)), [
    `warn lost the connection to replica ${next}`,
    "warn no leader",
  ]);
  const back = await during(old, () => c.start(third));
  assert.deepEqual(
    back.filter((line) => !line.includes("majority")),
    [`info replica ${third} is back`, `info replica ${await c.leader()} leads`],
  );
  await c.closeAll();
});

test("a new link that is replaced at once is no loss, but one that stays away is", async () => {
  const { c, during } = await started();
  const leader = await c.leader();
  const peer = await c.follower();
  const blink = async () => {
    await c.start(peer);
    await c.clock.pass(200);
    c.crash(peer);
    await c.clock.pass(200);
  };
  const back = `info replica ${peer} is back`;
  const lost = `warn lost the connection to replica ${peer}`;
  await during(leader, () => c.crash(peer));
  assert.deepEqual(await during(leader, blink), [back, lost]);
  assert.deepEqual(await during(leader, () => blink().then(() => c.start(peer))), [back]);
  await c.closeAll();
});

test("changes of members, but not those from before a member's time", async () => {
  const { c, during } = await started();
  const here = c.replica(await c.leader());
  const { id } = here.status();
  const other = await c.follower();
  const { clock } = c;
  assert.deepEqual(await during(id, () => clock.settle(here.changeQuorums({ accept: 3, prepare: 2 }))), [
    "info the quorum sizes were changed: 3 to accept, 2 to prepare",
  ]);
  await clock.settle(here.changeQuorums({}));
  assert.deepEqual(
    await during(id, () => clock.settle(here.addMember({ address: "memory:4", learner: true }))),
    ["info replica 4 was added at memory:4 as a learner"],
  );
  assert.deepEqual(await during(id, () => clock.settle(here.updateMember(4, { address: "other:4" }))), [
    "info replica 4 has moved from memory:4 to other:4",
  ]);
  assert.deepEqual(await during(id, () => clock.settle(here.removeMember(4))), [
    "info replica 4 was removed from the cluster",
  ]);
  const replace = async () => {
    await clock.settle(here.addMember({ address: "memory:5", replaces: other }));
    await c.start(5);
  };
  assert.deepEqual(await during(id, replace), [
    `info replica 5 was added at memory:5 in place of replica ${other}`,
    "info connected to replica 5",
    "info replica 5 has joined the cluster",
    `info replica 5 was promoted: it now votes in place of replica ${other}`,
    `info replica ${other} was removed from the cluster`,
  ]);
  await c.closeAll();
});

test("a new member logs no changes from before its time, and a removed one no error", async () => {
  const { c, during } = await started();
  const here = c.replica(1);
  await c.clock.settle(here.addMember({ address: "memory:4" }));
  await c.clock.settle(here.removeMember(4));
  await c.clock.settle(here.addMember({ address: "memory:5" }));
  assert.doesNotMatch((await during(5, () => c.start(5))).join(), /replica 4/);
  const removed = await during(5, () => c.clock.settle(here.removeMember(5)));
  assert.match(removed.join("\n"), /^warn replica 5 has stopped: member 5 was removed[^\n]*$/);
  await c.closeAll();
});

test("a witness that was away logs what has changed meanwhile", async () => {
  const { c, during } = await started(3);
  c.crash(3);
  await c.clock.settle(c.replica(1).addMember({ address: "memory:4", learner: true }));
  await c.clock.pass(2000);
  assert.match((await during(3, () => c.start(3))).join(), /replica 4 was added/);
  await c.closeAll();
});

test("the lease and priorities", async () => {
  const { c, during } = await started();
  const leader = await c.leader();
  const logged = (change: () => Promise<void>) => during(1, () => c.clock.settle(change()));
  assert.deepEqual(await logged(() => c.replica(2).changeLeaderLease({ ms: 500, drift: 0.07 })), [
    "info the leader lease is 500 ms, for clocks that drift up to 7%",
  ]);
  assert.deepEqual(await logged(() => c.replica(2).changePriority(leader, 5)), [
    `info replica ${leader} now has priority 5`,
  ]);
  assert.deepEqual(await logged(() => c.replica(2).changeLeaderLease({ ms: 100, drift: 0.5 })), [
    "info the leader lease is 100 ms, for clocks that drift up to 50%",
    "warn the leader lease ends between heartbeats, which come every 50 ms: make it longer",
  ]);
  assert.deepEqual(await logged(() => c.replica(2).changeLeaderLease({ ms: 0 })), [
    "info the leader lease was turned off",
  ]);
  await c.closeAll();
});

const warningsOfTwo = (lines: readonly string[]) =>
  lines.filter((line) => line.startsWith("warn the cluster has only two voters")).length;

test("a cluster that is configured with two voters warns once, and has no alarm", async () => {
  const { c, during, atStart } = await started(undefined, 2);
  assert.equal(warningsOfTwo(atStart), 1);
  assert.deepEqual(c.replica(1).status().alarms, []);
  assert.equal(warningsOfTwo(await during(1, () => c.clock.pass(11 * 60_000))), 0);
  await c.closeAll();
});

test("a cluster that has shrunk to two voters warns after ten minutes", async () => {
  const { c, during } = await started();
  const leader = await c.leader();
  const follower = await c.follower();
  const remove = () => c.clock.settle(c.replica(leader).removeMember(follower));
  assert.equal(warningsOfTwo(await during(leader, remove)), 0);
  assert.equal(warningsOfTwo(await during(leader, () => c.clock.pass(9 * 60_000))), 0);
  assert.equal(warningsOfTwo(await during(leader, () => c.clock.pass(2 * 60_000))), 1);
  await c.closeAll();
});

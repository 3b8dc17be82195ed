// Failover and cut links in clusters whose members are not all alike: with a witness, or with a learner.
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import { MemoryCluster, type MemoryClusterOptions } from "../support/memory-cluster.js";

/** The election timeout, in virtual time. */
const T = 500;

/** Replica 1 leads, and has chosen some values that a witness lacks. */
async function cluster(members: Pick<MemoryClusterOptions<0, 0, 0, 0>, "replicas" | "witness" | "later">) {
  const machine = () =>
    jsonMachine({
      initial: { total: 0 },
      apply: (state, add: number) => (state.total += add),
      query: (state, _query: null) => state.total,
    });
  const c = new MemoryCluster({ ...members, machine });
  await c.startAll();
  await c.clock.settle(c.replica(await c.leader()).transferLeadership(1));
  await wait(c, 10 * T);
  for (let i = 0; i < 10; i += 1) await c.clock.settle(c.replica(1).propose(1));
  await wait(c, 20 * T);
  return c;
}

type Waiting = Pick<MemoryCluster<0, 0, 0, 0>, "clock">;

async function wait({ clock }: Waiting, ms: number): Promise<void> {
  await clock.settle(new Promise<void>((resolve) => clock.at(clock.now() + ms, resolve)));
}

/** How many of `timeout` pass until `done`, in virtual time. */
async function timeouts({ clock }: Waiting, timeout: number, done: Promise<unknown>): Promise<number> {
  const begun = clock.now();
  await clock.settle(done);
  return Math.floor((clock.now() - begun) / timeout);
}

test("when the leader's connections close, a witness follows the other replica without waiting for a timeout", async () => {
  const c = await cluster({ replicas: 3, witness: 3 });
  c.crash(1);
  assert.equal(await timeouts(c, T / 2, c.replica(2).propose(1)), 0);
  await c.closeAll();
});

test("a witness that is asked before it has noticed that the leader is gone is soon asked again", async () => {
  const c = await cluster({ replicas: 3, witness: 3 });
  for (let i = 0; i < 10; i += 1) {
    const leader = await c.leader();
    const other = 3 - leader;
    c.network.cut(leader, other);
    await c.clock.until(() => c.replica(other).leader === 0);
    await c.clock.until(() => c.replica(other).leader === leader);
    c.crash(leader);
    assert.equal(await timeouts(c, T / 4 + 10, c.replica(other).propose(1)), 0);
    c.network.heal(leader, other);
    await c.start(leader);
    await wait(c, 2 * T);
  }
  await c.closeAll();
});

test("a leader does not wait for a witness to take over", async () => {
  const c = await cluster({ replicas: 3, witness: 3 });
  await assert.rejects(c.clock.settle(c.replica(1).transferLeadership(3)), {
    code: "UNAVAILABLE",
    message: /replica 3 is a witness, which never leads/,
  });
  c.crash(2);
  await wait(c, T);
  assert.equal(await timeouts(c, T, c.replica(1).close()), 0);
  await c.closeAll();
});

test("a replica without a link to the leader prefers a way that has the values to the witness", async () => {
  const c = await cluster({ replicas: 5, witness: 5 });
  // A canvass ends only at the third refusal, which here comes from the witness.
  c.network.wire(5, 2).delay = 1;
  c.network.cut(1, 2);
  await wait(c, 2 * T);
  for (let i = 0; i < 10; i += 1) assert.equal(await timeouts(c, T / 4, c.replica(2).propose(1)), 0);
  await c.closeAll();
});

test("a replica whose only way to the leader is the witness is served within seconds", async () => {
  for (let idle = 0; idle < 3000; idle += 700) {
    const c = await cluster({ replicas: 3, witness: 3 });
    await wait(c, idle);
    // The new leader never hears how much replica 1 has, so the witness can skip nothing and must fetch all of it.
    c.network.wire(1, 2).dropKind = "heartbeatAck";
    await c.clock.settle(c.replica(1).transferLeadership(2));
    c.network.cut(1, 2);
    assert.equal(await timeouts(c, 4 * T, c.replica(1).propose(1)), 0);
    await c.closeAll();
  }
});

test("a learner without a link to the leader is served through a voter, and through another when that one dies", async () => {
  const c = await cluster({ replicas: 3, later: 1 });
  await c.clock.settle(c.replica(1).addMember({ address: "memory:4", learner: true }));
  await c.start(4);
  await wait(c, T);
  await c.level();
  c.network.cut(1, 4);
  assert.equal(await c.clock.settle(c.replica(4).propose(1)), 11);
  for (const between of [2, 3]) {
    c.crash(between);
    assert.equal(await c.clock.settle(c.replica(4).read(null)), 11);
    await c.start(between);
  }
  await c.closeAll();
});

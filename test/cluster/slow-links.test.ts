// Large commands on slow links: no election, no copy of what is in flight, and no leader behind the only slow link.
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import type { QuorumRule } from "../../src/paxos/terms/quorum-sizes.js";
import { wireBytesOf } from "../../src/testing/virtual/network.js";
import { MemoryCluster } from "../support/memory-cluster.js";

const LARGE = "x".repeat(250_000);
/** So that takes two and a half seconds. */
const BYTES_PER_MS = 100;

interface Setup {
  replicas?: number;
  quorum?: QuorumRule;
  /** A message above this length counts as large. */
  length?: number;
  bytesPerMs?: number;
}

async function cluster({ length = LARGE.length, bytesPerMs = BYTES_PER_MS, ...options }: Setup = {}) {
  const machine = () =>
    jsonMachine({
      initial: { count: 0 },
      apply: (state, _text: string) => ++state.count,
      query: (state, _query: null) => state.count,
    });
  const c = new MemoryCluster({ replicas: 3, machine, segmentBytes: 1 << 22, ...options });
  await c.startAll();
  const leader = await c.leader();
  /** The kind of each large message, once for each receiver. */
  const sent: string[] = [];
  for (const id of c.ids) {
    const { network } = c.replica(id).options;
    const { send } = network;
    network.send = (to, message) => {
      const receivers = to.filter((peer) => c.network.isLinked(id, peer));
      if (wireBytesOf(message) > length) sent.push(...receivers.map(() => message.kind));
      send(to, message);
    };
  }
  const slowDown = (...ids: number[]) => {
    for (const id of ids)
      for (const other of c.ids)
        for (const wire of [c.network.wire(id, other), c.network.wire(other, id)])
          Object.assign(wire, { bytesPerMs, delay: 40 });
  };
  const propose = (id: number, text: string) => c.clock.settle(c.replica(id).propose(text));
  return { c, leader, followers: c.ids.filter((id) => id !== leader), sent, slowDown, propose };
}

test("P7 slow forward: a large command crosses each link once, and keeps its ballot", async () => {
  const { c, leader, followers, sent, slowDown, propose } = await cluster();
  const { ballot } = c.replica(leader).status();
  slowDown(...c.ids);
  assert.equal(await propose(followers[0]!, LARGE), 1);
  await c.clock.pass(5000);
  assert.deepEqual(sent, ["forward", "accept", "accept"]);
  assert.equal(c.replica(leader).leadingBallot, ballot);
});

test("P7 slow learn: a replica that has missed a large command fetches it once", async () => {
  const { c, leader, followers, sent, slowDown, propose } = await cluster();
  c.crash(followers[0]!);
  await propose(leader, LARGE);
  slowDown(...c.ids);
  await c.start(followers[0]!);
  await c.level();
  assert.deepEqual(sent, ["accept", "learned"]);
});

test("P7 slow promise: a large vote is reported once to the next leader, and chosen", async () => {
  const { c, leader, followers, sent, slowDown } = await cluster();
  for (const id of followers) c.network.wire(id, leader).dropKind = "accepted";
  void c.replica(leader).propose(LARGE);
  await c.clock.pass(100);
  c.crash(leader);
  slowDown(...c.ids);
  await c.clock.pass(10_000);
  assert.deepEqual(sent, ["accept", "accept", "promise", "accept"]);
  assert.equal(await c.clock.settle(c.replica(followers[0]!).read(null)), 1);
});

for (const [length, bytesPerMs] of [
  [2000, 25],
  [16_000, 50],
  [30_000, 100],
] as const) {
  test(`P7 medium promise: a vote of ${length} bytes is reported once at ${bytesPerMs} bytes per ms`, async () => {
    const { c, leader, followers, sent, slowDown } = await cluster({ length, bytesPerMs });
    for (const id of followers) c.network.wire(id, leader).dropKind = "accepted";
    void c.replica(leader).propose("x".repeat(length));
    await c.clock.pass(100);
    c.crash(leader);
    slowDown(...c.ids);
    await c.clock.pass(10_000);
    assert.deepEqual(sent, ["accept", "accept", "promise", "accept"]);
  });
}

test("E2 promise to the dead: a long promise does not delay the failover from the leader that it has elected", async () => {
  const { c, leader, followers, sent } = await cluster({ replicas: 5 });
  for (const id of followers) c.network.wire(id, leader).dropKind = "accepted";
  void c.replica(leader).propose(LARGE);
  await c.clock.pass(100);
  c.crash(leader);
  const second = await c.leader();
  await c.clock.pass(20);
  assert.ok(sent.includes("promise"));
  c.crash(second);
  const crashedAt = c.clock.now();
  await c.leader();
  // This is virtual time. The promises count as in flight for half an election timeout, which is 250 ms.
  assert.ok(c.clock.now() - crashedAt < 150, `the failover took ${c.clock.now() - crashedAt} ms`);
});

/** The new leader has won with short promises, and phase 2 also needs the voters whose long ones are in flight. */
async function electedBeforeLongPromises() {
  const { c, leader, followers, slowDown } = await cluster({
    replicas: 5,
    quorum: { prepare: 2, accept: 4 },
  });
  for (const id of followers) c.network.wire(id, leader).dropKind = "accepted";
  for (const id of followers.slice(2)) c.network.wire(leader, id).dropKind = "accept";
  void c.replica(leader).propose(LARGE);
  await c.clock.pass(100);
  c.crash(leader);
  slowDown(...c.ids);
  // All survivors run at once, and the highest ballot wins.
  await c.clock.pass(300);
  const successor = c.replica(await c.leader());
  return { c, successor, ballot: successor.leadingBallot };
}

test("E2 overtaken promise: the new leader is not replaced while voters are still sending their promises", async () => {
  const { c, successor } = await electedBeforeLongPromises();
  for (let passed = 0; passed < 2500; passed += 50) {
    await c.clock.pass(50);
    assert.equal(c.replica(await c.leader()), successor);
  }
});

test("E3 late promises: a new leader keeps its ballot until the long promises have arrived", async () => {
  const { c, successor, ballot } = await electedBeforeLongPromises();
  await c.clock.pass(10_000);
  assert.equal(successor.leadingBallot, ballot);
  assert.equal(await c.clock.settle(successor.propose("small")), 2);
});

test("E8: a leader is replaced if only its own links are slow, and stays if a follower's are", async () => {
  const { c, leader, followers, slowDown, propose } = await cluster();
  slowDown(leader);
  const stuck = Promise.allSettled([c.replica(leader).propose(LARGE.repeat(4))]);
  await c.clock.pass(3000);
  const successor = c.replica(followers[0]!).leader;
  assert.ok(followers.includes(successor));
  await propose(followers[0]!, "small");
  await c.clock.pass(60_000);
  await stuck;
  const { ballot } = c.replica(successor).status();
  for (let i = 0; i < 3; i += 1) await propose(leader, LARGE);
  assert.equal(c.replica(successor).leadingBallot, ballot);
});

test("lag ready: a replica is not ready while it is far behind, but stays ready through a short lag", async () => {
  const { c, leader, followers, slowDown, propose } = await cluster();
  const replica = c.replica(followers[0]!);
  const readiness = [true];
  const observe = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += 100) {
      await c.clock.pass(100);
      const isReady = await replica.ready({ signal: AbortSignal.abort() }).then(
        () => true,
        (error) => !/is far behind/.test(error.message) && assert.fail(error),
      );
      if (isReady !== readiness.at(-1)) readiness.push(isReady);
    }
  };
  slowDown(followers[0]!);
  for (let i = 0; i < 2; i += 1) await propose(leader, LARGE);
  await observe(8000);
  assert.deepEqual(readiness, [true]);
  for (let i = 0; i < 7; i += 1) await propose(leader, LARGE);
  await observe(25_000);
  assert.deepEqual(readiness, [true, false, true]);
  // While a single value is arriving, it does not even hear that it is behind.
  await propose(leader, LARGE.repeat(4));
  await observe(12_000);
  assert.deepEqual(readiness, [true, false, true, false, true]);
});

// Traps of R8, by which a follower reads in one round trip. Each test is a trace of the whole core.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ballotAbove } from "../../src/paxos/terms/ballot.js";
import { majorityOf } from "../../src/paxos/terms/membership.js";
import { Outbox } from "../../src/paxos/terms/outbox.js";
import { Cluster } from "../core/cluster.js";
import type { ClusterOptions } from "../core/world.js";

const T = 500;

function led(options: Partial<ClusterOptions> = {}): Cluster {
  const cluster = new Cluster({ replicas: 3, autoSync: true, ...options });
  cluster.elect(1);
  cluster.propose(1, "x");
  cluster.run(T);
  cluster.settle();
  return cluster;
}

/** Whether replica 1 answers a read of `origin` without asking anybody. */
function isAnsweredAtOnce(cluster: Cluster, origin: number): boolean {
  cluster.flying = [];
  cluster.read(origin);
  cluster.pass(origin, 1, "readIndex");
  return cluster.find(1, origin, "readIndexReply").length > 0;
}

test("R8: of three voters, a follower's read takes one message each way", () => {
  const cluster = led();
  assert.ok(isAnsweredAtOnce(cluster, 2));
  assert.equal(cluster.flying.length, 1);
});

test("R8 promise: a follower that has promised a higher ballot confirms nothing", () => {
  const cluster = led();
  // With this promise, replica 3 can be elected while 2 still sends its requests to 1.
  const ballot = ballotAbove(cluster.core(1).promised, 3);
  cluster.core(2).state.acceptor.prepare(ballot);
  const outbox = new Outbox(0);
  cluster.core(2).step({ kind: "read", id: 1 }, cluster.now, outbox);
  cluster.core(2).endTurn(cluster.now, outbox);
  const { message } = outbox.sendNow.find(({ message }) => message.kind === "readIndex")!;
  cluster.step(1, { kind: "message", from: 2, message });
  assert.deepEqual(cluster.find(1, 2, "readIndexReply"), []);
});

test("R8 pair: two of five voters confirm nothing, and neither does a learner", () => {
  assert.equal(isAnsweredAtOnce(led({ replicas: 5 }), 2), false);
  assert.equal(isAnsweredAtOnce(led({ learners: 1 }), 4), false);
});

test("R8 voters: the voters of the next slot count, and not the first ones", () => {
  const cluster = led({ learners: 2, alpha: 2 });
  cluster.changeMembers(1, majorityOf([1, 2, 3, 4, 5]));
  cluster.run(2 * T);
  assert.equal(isAnsweredAtOnce(cluster, 2), false);
});

test("R8 relay: the promise of the origin counts, and not that of a relay", () => {
  const cluster = led();
  const promised = cluster.core(1).promised + 1;
  cluster.step(2, {
    kind: "message",
    from: 3,
    message: { kind: "readIndex", origin: 3, id: 1, hops: 1, promised },
  });
  cluster.pass(2, 1, "readIndex");
  assert.deepEqual(cluster.find(1, 2, "readIndexReply"), []);
});

test("R8 relay counted: a voter that relays the request of a learner has confirmed nothing", () => {
  const cluster = led({ learners: 1 });
  cluster.step(1, {
    kind: "message",
    from: 2,
    message: { kind: "readIndex", origin: 4, id: 1, hops: 2, promised: 0 },
  });
  assert.deepEqual(cluster.find(1, 2, "readIndexReply"), []);
});

test("R8 hidden votes: the read of A8 needs a heartbeat round", () => {
  const cluster = led();
  cluster.crash(2);
  cluster.hideEnd(2);
  cluster.restart(2);
  assert.ok(cluster.run(T, () => cluster.find(2, 1, "readIndex").length > 0));
  cluster.pass(2, 1, "readIndex");
  assert.deepEqual(cluster.find(1, 2, "readIndexReply"), []);
});

test("R1: a read starts its own round beside an earlier one, which does not confirm it", () => {
  const cluster = led();
  const reads = [cluster.read(1), cluster.read(1)];
  const follower = cluster.flying.at(-1)!.to;
  const rounds = cluster.find(1, follower, "heartbeat");
  assert.equal(rounds.length, 2);
  for (const [i, heartbeat] of rounds.entries()) {
    cluster.deliver(heartbeat);
    cluster.pass(follower, 1, "heartbeatAck");
    assert.deepEqual(
      reads.map((read) => cluster.replica(1).answered.has(read)),
      [true, i === 1],
    );
  }
});

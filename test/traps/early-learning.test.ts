// Traps of L7 and R9, by which a follower learns the outcome of its command before the leader does.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ELECTION_MS as T } from "../../src/paxos/teaching/host.js";
import { LAST_SLOT } from "../../src/paxos/terms/ballot.js";
import { majorityOf } from "../../src/paxos/terms/membership.js";
import { Cluster } from "../core/cluster.js";
import type { ClusterOptions } from "../core/world.js";

function led(options: Partial<ClusterOptions> = {}): Cluster {
  const cluster = new Cluster({ replicas: 3, ...options });
  cluster.elect(1);
  cluster.propose(1, "x");
  cluster.run(T);
  cluster.settle();
  return cluster;
}

/** Replica 2 forwards a command, and the leader's disk saves its vote. Returns whether that vote is sent to 2. */
function forward(cluster: Cluster, text: string): boolean {
  cluster.flying = [];
  cluster.propose(2, text);
  cluster.pass(2, 1, "forward");
  assert.deepEqual(cluster.find(1, 2, "accepted"), []);
  cluster.sync(1);
  return cluster.find(1, 2, "accepted").length > 0;
}

/** Only replica 2 knows that "y" is chosen. Returns its vote, which has not reached the leader. */
function learnEarly(cluster: Cluster) {
  assert.ok(forward(cluster, "y"));
  cluster.pass(1, 2, "accept");
  cluster.pass(1, 2, "accepted");
  assert.ok(!cluster.hasExecuted(2, "y"));
  cluster.sync(2);
  assert.deepEqual([cluster.hasExecuted(1, "y"), cluster.hasExecuted(2, "y")], [false, true]);
  const [vote] = cluster.hold(2, 1, "accepted");
  cluster.flying = [];
  return vote!;
}

test("L7: a follower executes its command after one round trip, once both votes are on disk", () => {
  learnEarly(led());
});

test("L7 late accept: a vote that is cast after the leader's has arrived does not count before its sync", () => {
  const cluster = led();
  forward(cluster, "y");
  cluster.pass(1, 2, "accept");
  cluster.propose(2, "z");
  cluster.pass(2, 1, "forward");
  cluster.sync(1);
  const { lastTurn } = cluster.replica(2);
  cluster.pass(1, 2, "accepted");
  cluster.pass(1, 2, "accept");
  assert.doesNotThrow(() => cluster.sync(2, lastTurn));
  assert.deepEqual([cluster.hasExecuted(2, "y"), cluster.hasExecuted(2, "z")], [true, false]);
});

test("L7: the leader sends no vote among five voters, to a learner, or while it asks for leases", () => {
  assert.equal(forward(led({ replicas: 5 }), "y"), false);
  const withLease = led();
  withLease.replica(1).leaseTerms = { ms: 400, drift: 0.1 };
  assert.equal(forward(withLease, "y"), false);
  const withLearner = led({ alpha: 2 });
  withLearner.changeMembers(1, majorityOf([1, 3]));
  withLearner.run(2 * T);
  withLearner.settle();
  assert.equal(forward(withLearner, "y"), false);
});

test("R9 voters: the leader sends no vote unless it knows the voters of the slot after it", () => {
  assert.equal(forward(led({ alpha: 1 }), "y"), false);
  assert.equal(forward(led({ alpha: 2 }), "y"), true);
});

test("R9 pending: the leader sends no vote while a change of the voters is pending", () => {
  const cluster = led({ learners: 1, alpha: 4 });
  const { state } = cluster.core(1);
  cluster.changeMembers(1, majorityOf([1, 2, 4]));
  cluster.sync(1);
  cluster.pass(1, 2, "accept");
  cluster.sync(2);
  cluster.pass(2, 1, "accepted");
  // The change is chosen, and no-ops fill the slots of the old voters. Only the first of them is chosen too.
  cluster.sync(1);
  cluster.pass(1, 2, "accept");
  cluster.sync(2);
  const upTo = state.learner.chosenUpTo + 1;
  const message = { kind: "accepted", ballot: state.proposer.ballot, upTo, slots: [] } as const;
  cluster.step(1, { kind: "message", from: 2, message });
  assert.ok(state.learner.chosenUpTo === upTo && state.memberships.isPending(upTo));
  assert.equal(forward(cluster, "y"), false);
});

test("R9 covered: the leader sends no vote while the promises say nothing about the slot after it", () => {
  const sendsVote = (coveredSlots: number): boolean => {
    const cluster = led();
    const { proposer, learner } = cluster.core(1).state;
    // As after a change of the voters, when only the first and the last part of a long promise have arrived.
    const gap = learner.chosenUpTo + coveredSlots + 1;
    for (const { spoken } of proposer.phaseOne.reports.slice(1))
      spoken.splice(0, 1, { from: 1, to: gap - 1 }, { from: gap + 1, to: LAST_SLOT });
    return forward(cluster, "y");
  };
  assert.deepEqual([sendsVote(1), sendsVote(2)], [false, true]);
});

test("L7: a follower also learns early what the leader's own program proposes for it, once", () => {
  const cluster = led();
  const sendsVote = (text: string): boolean => {
    cluster.flying = [];
    cluster.propose(1, text);
    cluster.sync(1);
    return cluster.find(1, 2, "accepted").length > 0;
  };
  cluster.step(1, { kind: "awaited", by: 2 });
  assert.deepEqual([sendsVote("y"), sendsVote("z")], [true, false]);
});

/** Replica 2 writes, and `reader` reads during every `nth` write. Returns whether each got the leader's vote. */
function writeBesideReads(cluster: Cluster, writes: number, reader: number, nth: number): boolean[] {
  return Array.from({ length: writes }, (_, i) => {
    const hasVote = forward(cluster, `at ${cluster.core(1).chosenUpTo}`);
    if (i % nth === 0) cluster.read(reader);
    if (i % nth === 0 && reader !== 1) cluster.pass(reader, 1, "readIndex");
    cluster.settle();
    return hasVote;
  });
}

test("L7 reads: the leader sends no votes while most writes meet a read, and again soon after", () => {
  for (const reader of [1, 3]) {
    const cluster = led();
    assert.ok(!writeBesideReads(cluster, 40, reader, 1).slice(20).includes(true));
    assert.ok(!writeBesideReads(cluster, 10, reader, 10).slice(5).includes(false));
  }
});

test("L7 reads between: the leader sends its votes if every second write meets a read, or reads come between them", () => {
  const cluster = led();
  assert.ok(!writeBesideReads(cluster, 40, 3, 2).includes(false));
  for (let i = 0; i < 40; i += 1) {
    assert.ok(forward(cluster, `y${i}`));
    cluster.settle();
    cluster.read(2);
    cluster.settle();
  }
});

test("R9 held: a read is answered only once the leader has caught up with the follower", () => {
  const cluster = led();
  const vote = learnEarly(cluster);
  cluster.read(3);
  cluster.pass(3, 1, "readIndex");
  assert.deepEqual(cluster.find(1, 3, "readIndexReply"), []);
  cluster.deliver(vote, true);
  const [reply] = cluster.find(1, 3, "readIndexReply");
  assert.equal(reply?.message.kind === "readIndexReply" && reply.message.slot, cluster.core(2).chosenUpTo);
});

test("R9: a read that was held is answered by the next leader", () => {
  const cluster = led();
  learnEarly(cluster);
  cluster.read(3);
  cluster.pass(3, 1, "readIndex");
  cluster.crash(1);
  assert.ok(cluster.run(10 * T, () => cluster.core(3).state.reads.open.size === 0));
});

test("R9 lease: a lease that is switched on while a vote is out does not answer before that slot is chosen", () => {
  const cluster = led();
  learnEarly(cluster);
  cluster.replica(1).leaseTerms = { ms: 400, drift: 0.1 };
  for (let round = 0; round < 3; round += 1) {
    cluster.now += T / 10;
    cluster.step(1, { kind: "tick" });
    cluster.pass(1, 3, "heartbeat");
    cluster.sync(3);
    cluster.pass(3, 1, "heartbeatAck");
  }
  assert.ok(cluster.core(1).holdsLease(cluster.now));
  cluster.read(1);
  assert.equal(cluster.core(1).state.reads.open.size, 1);
});

// Traps of leader leases (F19), as traces of the whole core, with all invariants checked after each event.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReplicaId } from "../../src/paxos/terms/ballot.js";
import type { LeaseTerms } from "../../src/paxos/terms/lease-terms.js";
import { majorityOf, membershipOf, withWitness } from "../../src/paxos/terms/membership.js";
import { Cluster } from "../core/cluster.js";
import type { ClusterOptions } from "../core/world.js";

const T = 500;
/** The leader relies on a grant for 360 ms, and acceptors keep to it for 440. */
const TERMS: LeaseTerms = { ms: 400, drift: 0.1 };

function setTerms(cluster: Cluster, terms: LeaseTerms | null): void {
  for (const replica of cluster.replicas.values()) replica.leaseTerms = terms;
}

function holds(cluster: Cluster, id: ReplicaId): boolean {
  const { core, lag } = cluster.replica(id);
  return core?.holdsLease(cluster.now - lag) === true;
}

/** Replica 1 leads, and everybody has granted it a lease. */
function leased(options: Partial<ClusterOptions> = {}): Cluster {
  const cluster = new Cluster({ replicas: 3, autoSync: true, ...options });
  setTerms(cluster, TERMS);
  cluster.elect(1);
  cluster.propose(1, "x");
  cluster.run(T);
  assert.ok(holds(cluster, 1));
  return cluster;
}

function cutOff(cluster: Cluster, id: ReplicaId): void {
  cluster.flying = [];
  for (const peer of cluster.ids) if (peer !== id) cluster.setLink(id, peer, "closed");
}

/** Whether `id` answers a read without any message. */
function readsAlone(cluster: Cluster, id: ReplicaId): boolean {
  const read = cluster.read(id);
  return cluster.replica(id).answered.has(read);
}

/** Another replica takes over, but only when replica 1 no longer relies on its lease. Returns how long that took. */
function failOver(cluster: Cluster): number {
  const begun = cluster.now;
  assert.ok(cluster.run(6 * T, () => cluster.leaders.some((id) => id !== 1)));
  assert.equal(holds(cluster, 1), false, "there is a new leader while the old one has its lease");
  return cluster.now - begun;
}

/** A `prepare` that `to` gets from `from`, whatever a canvass would say. Returns whether it is promised. */
function isPromised(cluster: Cluster, from: ReplicaId, to: ReplicaId, round = 99): boolean {
  const ballot = round * 65536 + from;
  cluster.step(to, { kind: "message", from, message: { kind: "prepare", ballot, fromSlot: 1 } });
  return cluster.core(to).promised === ballot;
}

test("with a lease, the leader answers its own reads without a message, and those of a follower with one", () => {
  const cluster = leased();
  cluster.settle();
  assert.ok(readsAlone(cluster, 1));
  const sent: string[] = [];
  cluster.onMessage = (_from, _to, { kind }) => sent.push(kind);
  const read = cluster.read(2);
  cluster.settle();
  assert.ok(cluster.replica(2).answered.has(read));
  assert.deepEqual(sent, ["readIndex", "readIndexReply"]);
});

test("without a valid lease, a read asks a quorum", () => {
  const cluster = leased();
  cluster.settle();
  cluster.now += TERMS.ms;
  const read = cluster.read(1);
  assert.equal(cluster.replica(1).answered.has(read), false);
  cluster.settle();
  assert.ok(cluster.replica(1).answered.has(read));
  setTerms(cluster, null);
  assert.equal(readsAlone(cluster, 1), false);
});

test("a closed connection does not end a grant, so the next leader waits for it, and no longer", () => {
  const cluster = leased();
  cutOff(cluster, 1);
  const ms = failOver(cluster);
  assert.ok(ms > 360 && ms < 440 + T / 2, `${ms} ms`);
});

test("a leader whose clock is slower than the bound allows gives a stale answer", () => {
  const cluster = leased();
  cutOff(cluster, 1);
  // At half the speed.
  for (let ms = 0; ms < 2 * T && !cluster.hasExecuted(2, "y"); ms += 2) {
    if (ms === 0) cluster.propose(2, "y");
    cluster.replica(1).lag += 1;
    cluster.run(2);
  }
  assert.throws(() => cluster.read(1), /linearizableRead/);
});

test("time in which the leader was paused counts against its lease", () => {
  const cluster = leased();
  cutOff(cluster, 1);
  cluster.now += T;
  cluster.step(1, { kind: "stalled", ms: T });
  assert.deepEqual([cluster.core(1).isLeading, holds(cluster, 1)], [true, false]);
});

test("F19 prepare: a granter promises nothing to others, even if their canvass is long past", () => {
  const cluster = leased();
  assert.equal(isPromised(cluster, 3, 2), false);
  cluster.now += 440;
  assert.equal(isPromised(cluster, 3, 2), true);
});

test("F19 accept: a granter accepts nothing from others, because that would be a promise too", () => {
  const cluster = leased();
  const before = cluster.core(2).promised;
  const accept = { kind: "accept", ballot: 99 * 65536 + 3, firstSlot: 9, values: [], chosenUpTo: 0 } as const;
  cluster.step(2, { kind: "message", from: 3, message: accept });
  assert.equal(cluster.core(2).promised, before);
});

test("F19 shorter: a granter that restarts keeps to the longest grant that may be running", () => {
  const cluster = leased();
  setTerms(cluster, { ms: 100, drift: 0.1 });
  cluster.run(100);
  cluster.crash(2);
  cluster.replica(2).leaseTerms = null;
  cluster.restart(2);
  cluster.now += 200;
  assert.equal(isPromised(cluster, 3, 2), false);
});

test("F19 unsaved: no lease is granted before its length and the promise are on disk", () => {
  const cluster = new Cluster({ replicas: 3, autoSync: true });
  cluster.elect(1);
  cluster.autoSync = false;
  setTerms(cluster, TERMS);
  for (let i = 0; i < 3; i += 1) {
    cluster.now += 50;
    cluster.step(1, { kind: "tick" });
    cluster.pass(1, 2, "heartbeat");
    cluster.pass(2, 1, "heartbeatAck");
    assert.equal(holds(cluster, 1), i === 2);
    if (i === 1) cluster.sync(2);
  }
});

test("once leases are off and the last grant is over, a restart waits for nothing", () => {
  const cluster = leased();
  setTerms(cluster, null);
  cluster.run(T);
  cluster.crash(2);
  cluster.restart(2);
  assert.equal(isPromised(cluster, 3, 2), true);
});

test("a handover gives up the lease and waits for nothing, even if a granter has just restarted", () => {
  const cluster = leased({
    replicas: 5,
    membership: membershipOf([1, 2, 3, 4, 5], { accept: 1, prepare: 5 }),
  });
  cluster.crash(3);
  cluster.restart(3);
  cluster.step(1, { kind: "transfer", to: 2 });
  assert.equal(holds(cluster, 1), false);
  cluster.settle();
  assert.deepEqual(cluster.leaders, [2]);
});

test("a handover passes over a voter that is still bound to an earlier leader", () => {
  const cluster = leased({ replicas: 5 });
  cluster.crash(1);
  cluster.crash(2);
  assert.ok(cluster.run(6 * T, () => cluster.leaders.length > 0));
  const leader = cluster.leaders[0]!;
  cluster.restart(2);
  cluster.run(120);
  cluster.step(leader, { kind: "transfer", to: 0 });
  cluster.settle();
  assert.equal(cluster.leaders.length, 1);
});

test("F19 released: an old handover does not end the grants of a later leader", () => {
  const cluster = leased();
  const released = cluster.core(1).ballot;
  cluster.step(1, { kind: "transfer", to: 2 });
  cluster.run(T);
  const ballot = 99 * 65536 + 1;
  cluster.step(3, { kind: "message", from: 1, message: { kind: "prepare", ballot, fromSlot: 1, released } });
  assert.equal(cluster.core(3).promised, cluster.core(2).ballot);
});

test("with flexible quorums, the lease is over before a small phase-1 quorum promises another ballot", () => {
  const cluster = leased({
    replicas: 5,
    membership: membershipOf([1, 2, 3, 4, 5], { accept: 4, prepare: 2 }),
  });
  for (const far of [4, 5]) cluster.setLink(1, far, "closed");
  const isPromisedByBoth = () => [4, 5].every((far) => isPromised(cluster, 2, far));
  for (let ms = 0; !isPromisedByBoth(); ms += 5) {
    assert.ok(ms < T);
    cluster.run(5);
  }
  assert.ok(cluster.core(1).isLeading, "a majority still hears it");
  assert.equal(holds(cluster, 1), false);
});

test("a witness grants leases, and keeps to them", () => {
  const cluster = leased({ membership: withWitness(majorityOf([1, 2, 3]), 3) });
  cluster.setLink(1, 2, "closed");
  cluster.run(2 * T);
  assert.ok(readsAlone(cluster, 1));
  cutOff(cluster, 1);
  failOver(cluster);
});

test("F19 voters: grants of former voters do not count", () => {
  const cluster = leased({ learners: 2, alpha: 4 });
  cluster.changeMembers(1, majorityOf([1, 4, 5]));
  cluster.run(T);
  for (const id of [4, 5]) cluster.setLink(1, id, "closed");
  failOver(cluster);
});

test("a new leader does not use its lease until it knows what was chosen before", () => {
  const cluster = leased();
  cluster.propose(1, "y");
  cluster.pass(1, 2, "accept");
  cluster.pass(2, 1, "accepted");
  cluster.crash(1);
  cluster.flying = [];
  cluster.electBy(2, 3);
  for (let i = 0; i < 3; i += 1) {
    cluster.now += 50;
    cluster.step(2, { kind: "tick" });
    cluster.pass(2, 3, "heartbeat");
    cluster.pass(3, 2, "heartbeatAck");
  }
  assert.ok(cluster.core(2).state.lease.isGrantedBy(3, cluster.now));
  assert.equal(holds(cluster, 2), false);
  cluster.settle();
  assert.ok(holds(cluster, 2));
});

test("F19 hidden votes: the read that lets a replica ignore them (A8) always asks a quorum", () => {
  const cluster = leased();
  cluster.crash(3);
  cluster.hideEnd(3);
  cluster.restart(3);
  cluster.pass(1, 3, "heartbeat");
  cluster.pass(3, 1, "readIndex");
  assert.ok(holds(cluster, 1));
  assert.deepEqual(cluster.find(1, 3, "readIndexReply"), []);
  assert.ok(cluster.run(6 * T, () => !cluster.core(3).state.acceptor.isFreeFaulty));
});

test("a leader that reaches too few for a write gets no grants, which would keep all others out", () => {
  const cluster = leased({ membership: membershipOf([1, 2, 3], { accept: 3, prepare: 2 }) });
  setTerms(cluster, { ms: 1000, drift: 0.1 });
  cluster.run(T);
  cluster.setLink(1, 3, "closed");
  failOver(cluster);
});

test("a granter that loses only its link to the leader finds a way through another replica at once", () => {
  const cluster = leased();
  setTerms(cluster, { ms: 10_000, drift: 0.1 });
  cluster.run(T);
  cluster.setLink(1, 3, "closed");
  cluster.propose(3, "y");
  assert.ok(cluster.run(2 * T, () => cluster.hasExecuted(3, "y")));
  assert.deepEqual(cluster.leaders, [1]);
});

test("a leader does not hand over to a replica that is still bound to an earlier leader, if there is another", () => {
  const cluster = leased();
  cluster.crash(2);
  cluster.step(1, { kind: "transfer", to: 3 });
  cluster.run(T);
  cluster.restart(2);
  // Now replica 2 is the one that was heard from last.
  cluster.now += 50;
  cluster.step(3, { kind: "tick" });
  // It stays silent, so this is the answer that release 0.3.0 would give.
  const { proposer, heartbeats } = cluster.core(3).state;
  const ack = { syncedUpTo: 0, digestSlot: 0, digest: 0, damaged: false, full: false };
  const message = { kind: "heartbeatAck", ballot: proposer.ballot, round: heartbeats.round, ...ack } as const;
  cluster.step(3, { kind: "message", from: 2, message });
  cluster.step(3, { kind: "transfer", to: 0 });
  cluster.settle();
  assert.deepEqual(cluster.leaders, [1]);
});

test("R5 silent: a replica that is bound to an earlier leader does not acknowledge the present one", () => {
  const cluster = leased();
  cluster.crash(2);
  cluster.step(1, { kind: "transfer", to: 3 });
  setTerms(cluster, null);
  cluster.run(2 * T);
  cluster.restart(2);
  const { core } = cluster.replica(3);
  cluster.run(200);
  assert.equal(core!.mayRefuse(2, cluster.now), true);
  cluster.run(T);
  assert.equal(core!.mayRefuse(2, cluster.now), false);
});

test("a handover also ends a grant for an earlier ballot of the same leader", () => {
  const cluster = leased();
  cluster.crash(2);
  cluster.crash(1);
  setTerms(cluster, null);
  cluster.restart(1);
  cluster.elect(1);
  cluster.restart(2);
  cluster.run(120);
  cluster.step(1, { kind: "transfer", to: 2 });
  cluster.settle();
  assert.deepEqual(cluster.leaders, [2]);
});

test("R6 for good: a leader whose grants held up an election has no lease for a while, but can hand over", () => {
  const cluster = leased();
  cutOff(cluster, 1);
  cluster.run(100);
  for (const peer of [2, 3]) cluster.setLink(1, peer, "up");
  cluster.run(2 * T);
  assert.deepEqual([cluster.leaders, holds(cluster, 1)], [[1], false]);
  assert.equal(cluster.core(1).mayRefuse(2, cluster.now), false);
  assert.ok(cluster.run(10 * T, () => holds(cluster, 1)));
});

test("R7 late: grants that were asked for before a sleep do not count after it", () => {
  const cluster = leased();
  cluster.now += 50;
  cluster.step(1, { kind: "tick" });
  cluster.pass(1, 2, "heartbeat");
  cluster.step(1, { kind: "slept" });
  cluster.pass(2, 1, "heartbeatAck");
  assert.equal(holds(cluster, 1), false);
  assert.ok(cluster.run(T, () => holds(cluster, 1)));
});

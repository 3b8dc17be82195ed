// Traps that stop or delay a healthy majority: F21, F22, F24, F25, F31, F33. Each trace ends with progress, in time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Election } from "../../src/paxos/extensions/election/state.js";
import { ballotOf } from "../../src/paxos/terms/ballot.js";
import { majorityOf, membershipOf } from "../../src/paxos/terms/membership.js";
import { commandsOf } from "../../src/paxos/terms/value.js";
import { Cluster } from "../core/cluster.js";

test("F21: slots that only a dead replica knew to be chosen are proposed again from the votes of the others", () => {
  const cluster = new Cluster({ replicas: 3, autoSync: true });
  cluster.elect(2);
  for (let i = 1; i <= 10; i += 1) {
    cluster.propose(2, `x${i}`);
    cluster.settle();
    if (i === 5) cluster.run(60);
  }
  assert.deepEqual(
    cluster.ids.map((id) => cluster.core(id).chosenUpTo >= 9),
    [true, true, true],
  );
  // The watermarks of the last slots are lost with the leader.
  for (const id of [1, 3]) cluster.flying = cluster.flying.filter((flying) => flying.to !== id);
  cluster.island(1, 2);
  cluster.step(2, { kind: "transfer", to: 1 });
  cluster.pass(2, 1, "transfer");
  cluster.pass(1, 2, "prepare");
  cluster.pass(2, 1, "promise");
  cluster.crash(2);
  cluster.heal();
  assert.ok(cluster.run(3000, () => [1, 3].every((id) => cluster.hasExecuted(id, "x10"))));
});

test("F22: one intact copy of a vote is enough, whichever two of three records are damaged", () => {
  for (const good of [1, 2, 3]) {
    const cluster = new Cluster({ replicas: 3, autoSync: true });
    cluster.elect(1);
    cluster.propose(1, "x");
    cluster.settle();
    cluster.isDamaged = true;
    for (const id of cluster.ids) cluster.crash(id);
    for (const id of cluster.ids) {
      const { disk } = cluster.replica(id);
      disk.chosenUpTo = 0;
      if (id === good) continue;
      disk.slots.delete(1);
      disk.faulty = [{ from: 1, to: 1, ballot: ballotOf(1, 1) }];
      cluster.ghost.replica(id).durableVotes.clear();
      cluster.ghost.forget(id);
    }
    for (const id of cluster.ids) cluster.restart(id);
    assert.ok(
      cluster.run(5000, () => cluster.ids.every((id) => cluster.hasExecuted(id, "x"))),
      `the copy of ${good} is good`,
    );
  }
});

test("F22: if a damaged record may have a higher ballot than the known copy, the leader waits for it", () => {
  const cluster = new Cluster({ replicas: 3, autoSync: true });
  cluster.elect(1);
  cluster.propose(1, "x");
  cluster.flying = [];
  cluster.isDamaged = true;
  for (const id of [2, 3]) cluster.crash(id);
  cluster.replica(2).disk.faulty = [{ from: 1, to: 1, ballot: ballotOf(1, 3) }];
  cluster.replica(3).disk.faulty = [{ from: 1, to: 1, ballot: 0 }];
  cluster.crash(1);
  for (const id of cluster.ids) cluster.restart(id);
  cluster.run(5000);
  assert.equal(cluster.ghost.chosen.has(1), false);
});

test("F24: an idle new leader announces what is chosen, so that a follower that missed it catches up", () => {
  const cluster = new Cluster({ replicas: 3, autoSync: true });
  cluster.island(1, 2);
  cluster.elect(1);
  for (const text of ["x", "y"]) cluster.propose(1, text);
  cluster.settle();
  cluster.run(100);
  cluster.crash(1);
  cluster.heal();
  cluster.restart(1);
  cluster.elect(2);
  assert.deepEqual(cluster.executedAt(3), []);
  cluster.run(300);
  assert.deepEqual(cluster.executedAt(3), ["x", "y"], "nobody has proposed anything since");
});

test("F25: a transfer does not wait for an election timeout", () => {
  const cluster = new Cluster({ replicas: 3, autoSync: true });
  cluster.elect(1);
  cluster.run(200);
  const before = cluster.now;
  cluster.step(1, { kind: "transfer", to: 2 });
  cluster.settle();
  assert.equal(cluster.now, before);
  assert.deepEqual(cluster.leaders, [2]);
  cluster.run(3000);
  assert.deepEqual(cluster.leaders, [2], "and it stays");
});

test("F25: when the leader hands over, a read that it was asked for is repeated at the next one at once", () => {
  for (const reader of [1, 2, 3]) {
    const cluster = new Cluster({ replicas: 3, autoSync: true });
    cluster.elect(1);
    cluster.run(200);
    const before = cluster.now;
    const read = cluster.read(reader);
    cluster.step(1, { kind: "transfer", to: 2 });
    cluster.settle();
    assert.equal(cluster.now, before);
    assert.ok(cluster.replica(reader).answered.has(read), `a read at replica ${reader}`);
  }
});

test("F25: an old transfer message has no effect after another replica has led", () => {
  const cluster = new Cluster({ replicas: 3, autoSync: true });
  cluster.elect(1);
  cluster.step(1, { kind: "transfer", to: 2 });
  const [word] = cluster.hold(1, 2, "transfer");
  cluster.elect(3);
  cluster.run(100);
  cluster.deliver(word!, true);
  cluster.settle();
  assert.deepEqual(cluster.leaders, [3]);
});

test("F25: if a replica returns with a higher promise, the leader leads again in less than an election timeout", () => {
  const cluster = new Cluster({ replicas: 3, autoSync: true });
  cluster.elect(1);
  cluster.run(200);
  cluster.setLink(2, 3, "closed");
  cluster.setLink(1, 3, "closed");
  const ballot = ballotOf(9, 2);
  cluster.step(3, { kind: "message", from: 2, message: { kind: "prepare", ballot, fromSlot: 1 } });
  cluster.flying = [];
  cluster.heal();
  assert.equal(cluster.core(3).promised, ballot);
  const start = cluster.now;
  assert.ok(cluster.run(500, () => cluster.leaders.some((id) => cluster.core(id).promised > ballot)));
  assert.ok(cluster.now - start < 300, `${cluster.now - start} ms`);
  cluster.run(2000);
  assert.deepEqual(cluster.leaders, [1]);
});

test("replicas that reach a phase-1 quorum but no phase-2 quorum leave the leadership to one that reaches both", () => {
  const membership = membershipOf([1, 2, 3], { accept: 3, prepare: 2 });
  for (const link of ["closed", "silent"] as const) {
    for (let seed = 1; seed <= 10; seed += 1) {
      const cluster = new Cluster({ replicas: 3, autoSync: true, membership, seed });
      cluster.elect(1);
      cluster.run(200);
      const ballots = cluster.ghost.ballotLife.size;
      cluster.setLink(1, 3, link);
      cluster.propose(1, "x");
      assert.ok(
        cluster.run(2000, () => cluster.ids.every((id) => cluster.hasExecuted(id, "x"))),
        `${link}, seed ${seed}`,
      );
      assert.deepEqual([cluster.leaders, cluster.ghost.ballotLife.size - ballots], [[2], 1]);
    }
  }
});

test("F31: a connection that closes and is made again at once does not change the leader", () => {
  const cluster = new Cluster({ replicas: 3, autoSync: true });
  cluster.elect(1);
  cluster.run(200);
  const ballot = cluster.core(1).ballot;
  for (let i = 0; i < 5; i += 1) {
    // Planned or accidental: the driver reports only that the link is up again.
    for (const id of [2, 3]) {
      cluster.step(id, { kind: "linkUp", peer: 1 });
      cluster.step(1, { kind: "linkUp", peer: id });
    }
    cluster.run(100);
  }
  assert.equal(cluster.core(1).ballot, ballot);
  assert.deepEqual(cluster.leaders, [1]);
});

test("F31: a leader whose machine refuses connections is replaced within a tenth of the election timeout", () => {
  for (let seed = 1; seed <= 20; seed += 1) {
    const cluster = new Cluster({ replicas: 3, autoSync: true, seed });
    cluster.elect(1);
    cluster.run(200);
    const start = cluster.now;
    cluster.settle();
    cluster.crash(1);
    assert.ok(cluster.run(500, () => cluster.leaders.length > 0));
    assert.ok(cluster.now - start <= 50, `seed ${seed}: ${cluster.now - start} ms`);
  }
});

test("a read is answered even if a round trip takes longer than T/4 and the request was repeated meanwhile", () => {
  for (const reader of [1, 2]) {
    const cluster = new Cluster({ replicas: 3, autoSync: true, latencyMs: [90, 90] });
    cluster.elect(1);
    cluster.run(500);
    const read = cluster.read(reader);
    const isAnswered = () => cluster.replica(reader).answered.has(read);
    assert.ok(cluster.run(1000, isAnswered), `a read at replica ${reader}`);
  }
});

test("F33: a replica that has just connected to its last peer elects no one until that peer could report that it leads", () => {
  const T = 500;
  const election = new Election(1, T, 7, 0, 0);
  const membership = majorityOf([1, 2, 3]);
  election.linkUp(2, 5);
  assert.equal(election.isWilling(2, 80, membership), false, "replica 3 may lead");
  election.linkUp(3, 80);
  assert.equal(election.isWilling(2, 80.3, membership), false, "a heartbeat of replica 3 is on its way");
  assert.equal(election.isWilling(2, 80 + T / 10, membership), true);
  election.linkUp(3, 200);
  assert.equal(election.isWilling(2, 200, membership), true, "a connection made again is no news");
});

test("a leader keeps few bytes in flight, so that its successor's promises stay small; everything is done in the end", () => {
  const cluster = new Cluster({ replicas: 3, autoSync: true, alpha: 64 });
  cluster.elect(1);
  const million = "x".repeat(2 ** 20);
  for (let i = 0; i < 30; i += 1) cluster.propose(1, `${i} ${million}`);
  const { proposer } = cluster.core(1).state;
  let most = 0;
  const isDone = () => {
    most = Math.max(most, proposer.inFlight.size);
    return cluster.ids.every((id) => cluster.hasExecuted(id, `29 ${million}`));
  };
  assert.ok(cluster.run(2000, isDone));
  // The limit is 8 MiB, and each command is a little longer than 1 MiB.
  assert.equal(most, 7, "a quick cluster has all that it may in flight");
  assert.equal(proposer.inFlight.size, 0);
});

test("values are sent again to a follower with a slow disk only until its speed is known", () => {
  const cluster = new Cluster({ replicas: 3, syncMs: 300 });
  cluster.elect(1);
  const sent: number[] = [];
  const deliver = cluster.deliver.bind(cluster);
  cluster.deliver = (flying, keep) => {
    const { to, message } = flying;
    if (to === 2 && message.kind === "accept")
      sent.push(...message.values.map((_, i) => message.firstSlot + i));
    deliver(flying, keep);
  };
  for (let i = 1; i <= 10; i += 1) {
    cluster.propose(1, `x${i}`);
    assert.ok(cluster.run(2000, () => cluster.ids.every((id) => cluster.hasExecuted(id, `x${i}`))));
  }
  assert.ok(sent.length - new Set(sent).size <= 1, `sent: ${sent.join(" ")}`);
});

test("a command that is forwarded again while the leader still holds it is proposed once", () => {
  const cluster = new Cluster({ replicas: 3 });
  cluster.elect(1);
  const command = { origin: 2, incarnation: 1, number: 1, settled: 0, payload: new Uint8Array(9) };
  const forward = { kind: "forward", commands: [command], hops: 1 } as const;
  const proposed = () =>
    [...cluster.core(1).state.proposer.inFlight.values()].flatMap(({ value }) => commandsOf(value));
  cluster.step(1, { kind: "message", from: 2, message: forward });
  cluster.step(1, { kind: "message", from: 2, message: forward });
  assert.equal(proposed().length, 1);
});

test("E4: a candidate that is far behind waits to catch up, also if another one won while it waited before", () => {
  const cluster = new Cluster({ replicas: 3, alpha: 2, autoSync: true });
  const T = cluster.core(3).state.electionMs;
  /** Lets replica 3 win a pre-vote, and returns whether it prepares at once. */
  const preparesAtOnce = (): boolean => {
    cluster.now += 3 * T;
    cluster.flying = [];
    cluster.step(3, { kind: "behind", from: 1, upTo: 100 });
    cluster.pass(3, 2, "canvass");
    cluster.pass(2, 3, "canvassReply");
    assert.ok(
      cluster.core(3).state.election.isElectable(cluster.core(3).state.membership) ||
        cluster.core(3).isProposing,
    );
    return cluster.core(3).isProposing;
  };
  assert.equal(preparesAtOnce(), false);
  cluster.electBy(1, 2);
  cluster.pass(1, 3, "heartbeat");
  assert.equal(preparesAtOnce(), false);
});

// Traps of changing the voters, as traces of the whole core, with all invariants checked after each event.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ballotAbove, LAST_SLOT, type ReplicaId } from "../../src/paxos/terms/ballot.js";
import { majorityOf } from "../../src/paxos/terms/membership.js";
import { Cluster } from "../core/cluster.js";

const T = 500;

function votersAt(cluster: Cluster, id: ReplicaId): readonly ReplicaId[] {
  return cluster.core(id).state.membership.voters;
}

/** Replica 1 of three leads; there are `learners` more. */
function led(learners: number, alpha = 4): Cluster {
  const cluster = new Cluster({ replicas: 3, learners, alpha, autoSync: true });
  cluster.elect(1);
  cluster.propose(1, "x");
  assert.ok(cluster.run(2 * T, () => cluster.ids.every((id) => cluster.hasExecuted(id, "x"))));
  return cluster;
}

test("a fourth replica is sent everything, and votes from alpha slots after the change on", () => {
  const cluster = led(1);
  const settled: number[] = [];
  cluster.onNotice = (_id, notice) => {
    if (notice.kind === "settled") settled.push(notice.from);
  };
  cluster.changeMembers(1, majorityOf([1, 2, 3, 4]));
  assert.ok(cluster.run(T, () => settled.length > 0));
  const { from } = cluster.core(1).memberships.newest;
  assert.deepEqual([settled, cluster.core(1).chosenUpTo], [[from], from - 1], "no-ops activate it");
  assert.ok(cluster.run(T, () => cluster.ids.every((id) => votersAt(cluster, id).length === 4)));
  cluster.propose(4, "y");
  assert.ok(cluster.run(T, () => cluster.hasExecuted(4, "y")));
  cluster.crash(1);
  cluster.propose(4, "z");
  assert.ok(cluster.run(6 * T, () => cluster.hasExecuted(4, "z")));
  cluster.crash(2);
  cluster.propose(4, "late");
  assert.equal(
    cluster.run(6 * T, () => cluster.hasExecuted(4, "late")),
    false,
    "two of four are no quorum",
  );
});

test("F16: three replicas can go when the three that replace them have everything, and not before", () => {
  const cluster = led(3);
  let isSettled = false;
  cluster.onNotice = (_id, notice) => {
    if (notice.kind === "settled") isSettled = true;
  };
  for (const id of [5, 6]) cluster.setLink(1, id, "silent");
  cluster.changeMembers(1, majorityOf([4, 5, 6]));
  cluster.run(T / 2);
  assert.deepEqual(
    [cluster.core(1).isLeading, isSettled],
    [true, false],
    "it is chosen, but only 4 knows it",
  );
  cluster.heal();
  assert.ok(cluster.run(4 * T, () => cluster.leaders.some((id) => id > 3)));
  assert.equal(isSettled, true);
  assert.equal(cluster.core(1).isLeading, false);
  for (const id of [1, 2, 3]) cluster.crash(id);
  cluster.propose(5, "y");
  assert.ok(cluster.run(6 * T, () => [4, 5, 6].every((id) => cluster.hasExecuted(id, "y"))));
  assert.deepEqual(cluster.executedAt(4), ["x", "y"]);
});

test("V3: votes do not settle a change: enough new voters must know that the earlier slots are chosen", () => {
  const cluster = led(1);
  let isSettled = false;
  cluster.onNotice = (_id, notice) => {
    if (notice.kind === "settled") isSettled = true;
  };
  cluster.setLink(1, 4, "silent");
  cluster.changeMembers(1, majorityOf([1, 2, 4]));
  const from = () => cluster.core(1).memberships.next?.from ?? Number.POSITIVE_INFINITY;
  // Replica 2 votes for the change and for the no-ops after it.
  while (cluster.core(1).chosenUpTo < from() - 1) {
    cluster.pass(1, 2, "accept");
    cluster.pass(2, 1, "accepted");
  }
  assert.ok(cluster.core(2).chosenUpTo < from() - 1);
  // A heartbeat from before the last slots were chosen arrives only now.
  const { ballot } = cluster.core(1);
  const late = { ballot, round: 1, chosenUpTo: 0, quorumConnected: true, emptyAbove: LAST_SLOT, full: false };
  cluster.step(2, { kind: "message", from: 1, message: { kind: "heartbeat", ...late, digests: [] } });
  cluster.pass(2, 1, "heartbeatAck");
  assert.equal(isSettled, false);
  assert.ok(cluster.run(T, () => isSettled));
});

test("new voters that did not hear of the leader's election do not delay the commands after a change", () => {
  const cluster = new Cluster({ replicas: 3, learners: 2, alpha: 4, autoSync: true });
  for (const id of [4, 5]) cluster.setLink(1, id, "silent");
  cluster.elect(1);
  cluster.heal();
  cluster.changeMembers(1, majorityOf([1, 4, 5]));
  cluster.propose(1, "x");
  const isVoted = () => votersAt(cluster, 1).length === 3 && votersAt(cluster, 1).includes(5);
  assert.ok(cluster.run(T / 10, isVoted));
  cluster.propose(1, "y");
  assert.ok(cluster.run(T / 10, () => cluster.hasExecuted(1, "y")));
});

test("whoever leads after the leader has died completes the change", () => {
  for (let steps = 0; steps < 40; steps += 1) {
    const cluster = led(1);
    cluster.changeMembers(1, majorityOf([2, 3, 4]));
    for (let i = 0; i < steps && cluster.flying.length > 0; i += 1) cluster.deliver(cluster.flying[0]!);
    cluster.crash(1);
    cluster.propose(3, "y");
    const alive = [2, 3, 4];
    assert.ok(
      cluster.run(10 * T, () => alive.every((id) => cluster.hasExecuted(id, "y"))),
      `after ${steps}`,
    );
  }
});

test("F16: a second change at the same time has no effect", () => {
  const cluster = led(2);
  cluster.changeMembers(1, majorityOf([1, 2, 3, 4]));
  cluster.changeMembers(1, majorityOf([1, 2, 3, 5]));
  cluster.run(2 * T);
  assert.deepEqual(votersAt(cluster, 1), [1, 2, 3, 4]);
  cluster.changeMembers(1, majorityOf([1, 2, 3, 4, 5]));
  cluster.run(2 * T);
  assert.deepEqual(votersAt(cluster, 5), [1, 2, 3, 4, 5]);
});

test("F26: a removed replica that missed its removal does not disturb the others when it comes back", () => {
  const cluster = led(1);
  cluster.crash(3);
  cluster.changeMembers(1, majorityOf([1, 2, 4]));
  cluster.run(2 * T);
  const ballot = cluster.core(1).promised;
  cluster.restart(3);
  cluster.run(8 * T);
  assert.equal(cluster.core(1).promised, ballot);
  assert.deepEqual(votersAt(cluster, 3), [1, 2, 4]);
  assert.equal(cluster.core(3).state.isVoter, false);
});

test("A8: a leader that missed a change cannot say which slots of the new voters are empty", () => {
  const cluster = led(2);
  cluster.setLink(1, 2, "silent");
  for (const id of [3, 4, 5]) cluster.setLink(2, id, "silent");
  cluster.changeMembers(1, majorityOf([3, 4, 5]));
  assert.ok(cluster.run(4 * T, () => cluster.leaders.some((id) => id > 2)));
  const { from } = cluster.core(3).memberships.newest;
  // Only 4 and 5 vote for the first value of the new voters.
  cluster.island(4, 5);
  cluster.propose(5, "y");
  assert.ok(cluster.run(8 * T, () => cluster.hasExecuted(5, "y")));
  assert.ok(cluster.ghost.chosenPrefix >= from);
  const { promised } = cluster.core(5);
  cluster.crash(4);
  cluster.hideEnd(4);
  // Replica 2 has missed all that. It leads with replica 1, at a higher ballot than anyone has seen.
  cluster.island(1, 2);
  const ballot = ballotAbove(promised, 1);
  cluster.step(2, { kind: "message", from: 1, message: { kind: "transfer", ballot, to: 2 } });
  cluster.pass(2, 1, "prepare");
  cluster.pass(1, 2, "promise");
  assert.equal(cluster.core(2).isLeading, true);
  cluster.restart(4);
  for (const id of [1, 2]) cluster.setLink(id, 4, "up");
  cluster.run(4 * T);
  assert.equal(cluster.core(4).state.acceptor.isFreeFaulty, true, "its vote for y counts");
  cluster.island(3, 4);
  cluster.propose(3, "z");
  cluster.run(8 * T);
  assert.equal(cluster.ghost.chosen.size, cluster.ghost.chosenPrefix, "3 and 4 choose nothing");
  cluster.heal();
  assert.ok(cluster.run(20 * T, () => cluster.hasExecuted(3, "z")));
  assert.deepEqual(cluster.executedAt(3), ["x", "y", "z"]);
});

test("A8: a leader says nothing about unused slots before enough of the new voters have promised", () => {
  const cluster = led(1);
  assert.equal(cluster.core(1).state.proposer.emptyAbove < LAST_SLOT, true);
  for (const id of [1, 2, 3]) cluster.setLink(id, 4, "silent");
  cluster.changeMembers(1, majorityOf([1, 4]));
  cluster.run(T / 2);
  assert.equal(cluster.core(1).isLeading, true);
  assert.equal(cluster.core(1).state.proposer.emptyAbove, LAST_SLOT);
  cluster.heal();
  const says = () => cluster.leaders.some((id) => cluster.core(id).state.proposer.emptyAbove < LAST_SLOT);
  assert.ok(cluster.run(4 * T, says));
});

// Traps of compaction and snapshots: F2 (second trace), F27, F39, and A5. A snapshot may replace votes or proposals for
// other values, and must keep everything above it.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ballotOf } from "../../src/paxos/terms/ballot.js";
import { Cluster } from "../core/cluster.js";

/** Replica 1 leads three or five replicas, all of which know that slots 1 to 5 are chosen. */
function cluster(replicas: number): Cluster {
  const made = new Cluster({ replicas, autoSync: true });
  made.elect(1);
  for (const text of ["a", "b", "c", "d", "e"]) {
    made.propose(1, text);
    made.settle();
  }
  made.run(60);
  return made;
}

/** Compacts everything that is chosen at `id`. */
function compactAll(of: Cluster, id: number): void {
  of.compact(id, of.replica(id).disk.chosenUpTo);
}

test("F2: a leader stops leading if it installs a snapshot that covers a slot with its own proposal", () => {
  const of = cluster(5);
  of.propose(1, "old");
  for (const id of [3, 4, 5]) of.hold(1, id, "accept");
  of.pass(1, 2, "accept");
  of.flying = [];
  // Replica 4 leads with 3 and 5 and chooses another value in the same slot. 1 does not notice, because its clock
  // stands still.
  of.replica(1).lag = 10_000;
  of.island(3, 4, 5);
  of.electBy(4, 3, 5);
  of.propose(4, "new");
  of.settle();
  of.run(60);
  assert.equal(of.hasExecuted(4, "new"), true);
  assert.equal(of.core(1).isLeading, true);
  of.offers.set(1, { state: [...of.replica(4).executed], at: 0 });
  of.install(1);
  assert.equal(of.core(1).isLeading, false);
  of.heal();
  assert.ok(
    of.run(20_000, () => of.ids.every((id) => of.hasExecuted(id, "new") && of.hasExecuted(id, "old"))),
  );
});

test("F27: a leader that is offered a snapshot hands over to the replica that offers it", () => {
  const of = cluster(3);
  of.step(1, { kind: "offered", from: 2, upTo: of.core(1).chosenUpTo + 100 });
  assert.equal(of.core(1).isLeading, false);
  assert.equal(of.find(1, 2, "transfer").length, 1);
});

test("F27: an offer of slots that are already known has no effect", () => {
  const of = cluster(3);
  of.step(1, { kind: "offered", from: 2, upTo: of.core(1).chosenUpTo });
  assert.equal(of.core(1).isLeading, true);
  assert.equal(of.core(1).state.snapshots.offeredUntil, 0);
});

test("F27: a replica that needs a snapshot does not run for leader until T after the last offer", () => {
  const of = cluster(3);
  for (const id of [2, 3]) of.crash(id);
  of.crash(1);
  for (const id of [1, 2]) of.restart(id);
  of.step(1, { kind: "offered", from: 2, upTo: 1000 });
  const offered = of.now;
  of.run(450);
  assert.equal(of.core(1).state.election.canvass, null);
  assert.ok(of.run(2000, () => of.core(1).isLeading || of.core(2).isLeading));
  assert.ok(of.now > offered);
});

test("A5: installing a snapshot keeps the promise and the votes above the snapshot", () => {
  const of = cluster(3);
  const upTo = of.core(2).chosenUpTo;
  of.propose(1, "above");
  of.pass(1, 3, "accept");
  const { acceptor } = of.core(3).state;
  const promised = acceptor.promised;
  const before = acceptor.votes.get(upTo + 1);
  assert.ok(before !== undefined);
  // As if it had been away and received a snapshot of everything chosen by then.
  of.core(3).state.learner.chosenUpTo = upTo - 2;
  of.core(3).state.acceptor.votes.set(upTo, { slot: upTo, ballot: ballotOf(1, 3), value: new Uint8Array(3) });
  of.core(3).state.acceptor.faulty = [
    { from: upTo - 1, to: upTo + 3, ballot: 0 },
    { from: upTo + 9, to: upTo + 9, ballot: 7 },
  ];
  of.ghost.replica(3).chosenUpTo = upTo - 2;
  of.offers.set(3, { state: of.replica(1).executed.slice(0, upTo), at: 0 });
  of.install(3);
  assert.equal(acceptor.promised, promised);
  assert.deepEqual(acceptor.votes.get(upTo + 1), before);
  assert.equal(acceptor.votes.has(upTo), false);
  assert.deepEqual(acceptor.faulty, [
    { from: upTo + 1, to: upTo + 3, ballot: 0 },
    { from: upTo + 9, to: upTo + 9, ballot: 7 },
  ]);
  assert.equal(of.core(3).state.learner.compactedUpTo, upTo);
});

test("A5: a snapshot at or below what is known to be chosen is ignored", () => {
  const of = cluster(3);
  const { learner } = of.core(2).state;
  const { chosenUpTo } = learner;
  of.step(2, { kind: "installed", upTo: chosenUpTo - 1 });
  assert.equal(learner.chosenUpTo, chosenUpTo);
  assert.equal(learner.compactedUpTo, chosenUpTo - 1);
  assert.equal(of.core(2).state.durability.recordedUpTo, chosenUpTo);
});

test("A5: values known to be chosen above a gap are executed when a snapshot has closed the gap", () => {
  const of = cluster(3);
  const behind = of.core(1).chosenUpTo;
  of.island(1, 2);
  of.propose(1, "x");
  of.settle();
  of.run(60);
  compactAll(of, 2);
  const upTo = of.core(2).chosenUpTo;
  of.propose(1, "y");
  of.settle();
  of.run(60);
  of.heal();
  of.flying = [];
  const entries = of.replica(1).executed.slice(upTo);
  of.step(3, { kind: "message", from: 1, message: { kind: "learned", entries } });
  assert.equal(of.core(3).chosenUpTo, behind);
  of.offers.set(3, { state: of.replica(2).executed.slice(0, upTo), at: 0 });
  of.install(3);
  assert.ok(of.core(3).chosenUpTo > upTo);
  assert.ok(of.hasExecuted(3, "y"));
});

test("A5: compacted slots are offered as a snapshot, others are served, and a late vote for a compacted one is acknowledged", () => {
  const of = cluster(3);
  const { chosenUpTo } = of.core(2);
  of.compact(2, chosenUpTo - 2);
  const notices: string[] = [];
  of.onNotice = (id, { kind }) => notices.push(`${id} ${kind}`);
  of.flying = [];
  of.step(2, { kind: "message", from: 3, message: { kind: "learn", fromSlot: chosenUpTo - 2 } });
  assert.deepEqual(notices, ["2 serveSnapshot"]);
  of.step(2, { kind: "message", from: 3, message: { kind: "learn", fromSlot: chosenUpTo - 1 } });
  assert.equal(of.find(2, 3, "learned").length, 1);
  const value = of.replica(1).executed[0]!.value;
  const { promised: ballot } = of.core(1);
  of.step(2, {
    kind: "message",
    from: 1,
    message: { kind: "accept", ballot, firstSlot: 1, values: [value], chosenUpTo },
  });
  assert.equal(of.find(2, 1, "accepted").length, 1);
  assert.equal(of.replica(2).disk.slots.has(1), false);
});

test("a replica for which everything that it missed was compacted recovers by snapshot, and can then restart", () => {
  const of = cluster(3);
  of.crash(3);
  for (let i = 0; i < 20; i += 1) {
    of.propose(1, `x${i}`);
    of.settle();
  }
  of.run(60);
  for (const id of [1, 2]) compactAll(of, id);
  of.restart(3);
  assert.ok(of.run(3000, () => of.hasExecuted(3, "x19")));
  assert.ok(of.replica(3).disk.compactedUpTo > 20);
  of.crash(3);
  of.restart(3);
  of.propose(1, "last");
  assert.ok(of.run(3000, () => of.ids.every((id) => of.hasExecuted(id, "last"))));
});

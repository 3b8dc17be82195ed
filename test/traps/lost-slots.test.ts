// If no replica can recover a slot, the leader reports it, with the replicas that may still have the value, and never
// fills it (A4, P3).
import assert from "node:assert/strict";
import { test } from "node:test";
import { ballotOf, LAST_SLOT } from "../../src/paxos/terms/ballot.js";
import { Cluster } from "../core/cluster.js";

const noticed = (cluster: Cluster, id: number) => cluster.core(id).state.damage.reportedLost;

/** Three slots are chosen. Then the records of slot 2 are damaged at `bad`, and all replicas lose their watermarks. */
function damagedAt(...bad: readonly number[]): Cluster {
  const cluster = new Cluster({ replicas: 3, autoSync: true });
  cluster.elect(1);
  for (const text of ["a", "b", "c"]) {
    cluster.propose(1, text);
    cluster.settle();
  }
  cluster.isDamaged = true;
  for (const id of cluster.ids) cluster.crash(id);
  for (const id of cluster.ids) {
    const { disk } = cluster.replica(id);
    disk.chosenUpTo = 0;
    if (!bad.includes(id)) continue;
    disk.slots.delete(2);
    disk.faulty = [{ from: 2, to: 2, ballot: ballotOf(1, 1) }];
    cluster.ghost.replica(id).durableVotes.delete(2);
    cluster.ghost.forget(id);
  }
  return cluster;
}

test("a slot whose records are damaged everywhere is reported as lost, and nothing takes its place", () => {
  const cluster = damagedAt(1, 2, 3);
  for (const id of cluster.ids) cluster.restart(id);
  cluster.run(5000);
  const leader = cluster.ids.find((id) => cluster.core(id).isLeading)!;
  assert.deepEqual(noticed(cluster, leader), { slots: [2], from: 0, unheard: [] });
  for (const id of cluster.ids) assert.deepEqual(cluster.executedAt(id), ["a"]);
  // A replica that no longer leads has nothing to report.
  cluster.step(leader, { kind: "transfer", to: leader === 1 ? 2 : 1 });
  cluster.run(100);
  assert.equal(cluster.core(leader).isLeading, false);
  assert.deepEqual(noticed(cluster, leader), { slots: [], from: 0, unheard: [] });
});

test("an absent replica that may have the value is named, and the report ends when it returns", () => {
  const cluster = damagedAt(1, 2);
  for (const id of [1, 2]) cluster.restart(id);
  cluster.run(5000);
  const leader = cluster.ids.find((id) => cluster.replica(id).core !== null && cluster.core(id).isLeading)!;
  assert.deepEqual(noticed(cluster, leader), { slots: [2], from: 0, unheard: [3] });
  cluster.restart(3);
  assert.ok(cluster.run(5000, () => cluster.ids.every((id) => cluster.hasExecuted(id, "c"))));
  for (const id of cluster.ids) assert.deepEqual(noticed(cluster, id), { slots: [], from: 0, unheard: [] });
});

test("nothing is reported before the others had T to answer", () => {
  const cluster = damagedAt(1, 2, 3);
  for (const id of cluster.ids) cluster.restart(id);
  let leader = 0;
  const isTold = () => {
    leader = cluster.ids.find((id) => noticed(cluster, id).slots.length > 0) ?? 0;
    return leader !== 0;
  };
  assert.ok(cluster.run(5000, isTold));
  const { proposer, electionMs } = cluster.core(leader).state;
  assert.ok(cluster.now - proposer.startedAt >= electionMs);
});

/** Replica 1 leads, 2 is away, and the chosen values that 3 knows never arrive. */
function withoutAnswers(cluster: Cluster): void {
  cluster.replica(3).disk.chosenUpTo = 3;
  for (const id of [1, 3]) cluster.restart(id);
  cluster.run(5000, () => {
    cluster.flying = cluster.flying.filter(
      ({ from, message }) => message.kind !== "learned" && !(from === 3 && message.kind === "canvass"),
    );
    return false;
  });
  assert.deepEqual([cluster.core(1).isLeading, cluster.core(1).chosenUpTo], [true, 0]);
}

test("a replica that knows the chosen value of a damaged slot but does not send it is named", () => {
  const cluster = damagedAt(1);
  withoutAnswers(cluster);
  assert.deepEqual(noticed(cluster, 1), { slots: [2], from: 0, unheard: [2, 3] });
});

test("without damage nothing is reported as lost, however long the recovery takes", () => {
  const cluster = damagedAt();
  withoutAnswers(cluster);
  assert.deepEqual(noticed(cluster, 1), { slots: [], from: 0, unheard: [] });
});

test("a successful recovery reports nothing as lost", () => {
  const cluster = damagedAt(3);
  for (const id of cluster.ids) cluster.restart(id);
  const said: number[] = [];
  cluster.run(3000, () => {
    for (const id of cluster.ids) if (noticed(cluster, id).slots.length > 0) said.push(id);
    return false;
  });
  assert.deepEqual(said, []);
  for (const id of cluster.ids) assert.deepEqual(cluster.executedAt(id), ["a", "b", "c"]);
});

/** Three slots are known to be chosen. Then everything after slot `whole` is damaged in the logs of `bad`. */
function endsLostAt(bad: readonly number[], whole = 3): Cluster {
  const cluster = new Cluster({ replicas: 3, autoSync: true });
  cluster.elect(1);
  for (const text of ["a", "b", "c"]) {
    cluster.propose(1, text);
    cluster.settle();
  }
  cluster.run(200);
  cluster.isDamaged = true;
  for (const id of cluster.ids) cluster.crash(id);
  cluster.flying = [];
  for (const id of bad) {
    const { disk } = cluster.replica(id);
    disk.faulty = [{ from: whole + 1, to: LAST_SLOT, ballot: 0 }];
    cluster.ghost.forget(id);
  }
  return cluster;
}

/** Starts the replicas `up` and checks that none becomes leader within 20 seconds. Returns what each has noticed. */
function inVain(cluster: Cluster, up: readonly number[]) {
  for (const id of up) cluster.restart(id);
  const leads = (id: number) => cluster.core(id).isLeading;
  assert.equal(
    cluster.run(20_000, () => up.some(leads)),
    false,
  );
  return up.map((id) => noticed(cluster, id));
}

const FROM_4 = { slots: [], from: 4, unheard: [] };
const NOTHING = { slots: [], from: 0, unheard: [] };

test("if the ends of too many logs are damaged, no replica can lead, and the candidates report why", () => {
  assert.deepEqual(inVain(endsLostAt([1, 2]), [1, 2, 3]), [FROM_4, FROM_4, FROM_4]);
});

test("an absent replica is not named if its answer would not be enough", () => {
  assert.deepEqual(inVain(endsLostAt([1, 2]), [1, 2]), [FROM_4, FROM_4]);
});

test("slots that are covered are not reported as lost, whether they are known to be chosen or not", () => {
  const cluster = endsLostAt([1, 2]);
  for (const id of cluster.ids) cluster.replica(id).disk.chosenUpTo = 1;
  assert.deepEqual(inVain(cluster, [1, 2, 3]), [FROM_4, FROM_4, FROM_4]);
});

test("an absent replica whose answer may be enough is named until it returns and there is a leader", () => {
  const cluster = endsLostAt([1]);
  const named = { slots: [], from: 4, unheard: [3] };
  assert.deepEqual(inVain(cluster, [1, 2]), [named, named]);
  cluster.restart(3);
  assert.ok(cluster.run(5000, () => cluster.ids.some((id) => cluster.core(id).isLeading)));
  cluster.run(1000);
  for (const id of cluster.ids) assert.deepEqual(noticed(cluster, id), NOTHING);
});

test("a lost end is reported only after a majority has answered and the others had time to", () => {
  const cluster = endsLostAt([1, 2]);
  for (const id of cluster.ids) cluster.restart(id);
  const told = () => cluster.ids.find((id) => noticed(cluster, id).from > 0);
  const isHeld = () => {
    cluster.flying = cluster.flying.filter(({ message }) => message.kind !== "promise");
    return told() !== undefined;
  };
  assert.equal(cluster.run(20_000, isHeld), false);
  assert.ok(cluster.run(20_000, () => told() !== undefined));
  const { proposer, electionMs } = cluster.core(told()!).state;
  assert.ok(cluster.now - proposer.startedAt >= electionMs / 2);
});

test("a candidate that fails while no log is damaged reports no loss", () => {
  const cluster = endsLostAt([]);
  for (const id of cluster.ids) cluster.restart(id);
  cluster.run(5000, () => {
    cluster.flying = cluster.flying.filter(({ message }) => message.kind !== "promise");
    return false;
  });
  for (const id of cluster.ids) assert.deepEqual(noticed(cluster, id), NOTHING);
});

// F29: a leader whose disk is full lets a replica with disk space lead. While those with space do not form a quorum,
// the leader makes all of them refuse commands that grow the state, so that the reserves last.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../core/cluster.js";

/** A cluster led by replica 1. `full` changes whether a replica's disk is full. */
function led(replicas: number): {
  readonly cluster: Cluster;
  full(id: number, isFull: boolean): void;
  state(): string;
} {
  const cluster = new Cluster({ replicas, autoSync: true });
  cluster.elect(1);
  cluster.run(200);
  return {
    cluster,
    full: (id, isFull) => {
      cluster.step(id, { kind: "room", isFull });
      cluster.run(200);
    },
    /** The replicas that refuse commands that grow the state, one digit each. */
    state: () =>
      cluster.ids
        .filter((id) => cluster.replica(id).core?.state.diskSpace.reportedQuorumFull === true)
        .join(""),
  };
}

test("commands that grow the state are refused everywhere while fewer than a quorum have disk space, whichever they are", () => {
  const three = led(3);
  // A leader without space hands over, but what counts is which replicas have space.
  const steps: [number, boolean, string][] = [
    [2, true, ""],
    [3, true, "123"],
    [2, false, ""],
    [1, true, "123"],
    [3, false, ""],
    [1, false, ""],
  ];
  for (const [id, isFull, refusing] of steps) {
    three.full(id, isFull);
    assert.equal(three.state(), refusing, `${id} ${isFull}`);
  }
  const five = led(5);
  for (const id of [2, 3]) five.full(id, true);
  assert.equal(five.state(), "");
  five.full(5, true);
  assert.equal(five.state(), "12345");
});

test("the refusal starts once, and ends when a leader finds enough space", () => {
  const { cluster, full, state } = led(3);
  for (const id of [2, 3, 1]) full(id, true);
  assert.equal(state(), "123");
  // The next leader does not announce it before it has asked the others.
  cluster.step(1, { kind: "transfer", to: 2 });
  cluster.run(1000);
  assert.equal(cluster.core(2).isLeading, true);
  assert.equal(state(), "123");
  for (const id of [2, 3]) full(id, false);
  assert.equal(state(), "");
});

test("a late acknowledgement does not override a newer one, and a restarted replica has space until it says otherwise", () => {
  const { cluster, full, state } = led(3);
  const { heartbeats } = cluster.core(1).state;
  const said = (isFull: boolean) => ({ damaged: false, syncedUpTo: 0, full: isFull });
  heartbeats.acknowledge(2, heartbeats.round, said(true));
  heartbeats.acknowledge(2, heartbeats.round - 1, said(false));
  assert.deepEqual([...heartbeats.full], [2]);
  for (const id of [2, 3]) full(id, true);
  cluster.crash(3);
  cluster.run(200);
  // While it is away, its last report still counts.
  assert.equal(state(), "12");
  cluster.restart(3);
  cluster.run(500);
  assert.equal(state(), "");
});

test("what a leader says about disk space applies to replicas that hear it, and expires", () => {
  const { cluster, full, state } = led(5);
  for (const id of [2, 3, 4]) full(id, true);
  assert.equal(state(), "12345");
  cluster.island(1, 2, 3);
  cluster.run(2000);
  assert.equal(cluster.core(1).isLeading, true);
  assert.equal(state(), "123");
});

test("a full leader hands over to a replica with disk space, and stays if there is none", () => {
  const { cluster, full } = led(3);
  const leader = () => cluster.ids.find((id) => cluster.core(id).isLeading);
  full(2, true);
  full(1, true);
  assert.equal(leader(), 3);
  full(3, true);
  cluster.run(200_000);
  assert.equal(leader(), 3);
  full(1, false);
  assert.equal(leader(), 1);
});

test("a leader that stops does not choose a full successor, and a full replica lets the others win an election", () => {
  for (const fullId of [2, 3]) {
    for (const stops of [true, false]) {
      const { cluster, full } = led(3);
      full(fullId, true);
      if (stops) cluster.step(1, { kind: "leave" });
      else cluster.crash(1);
      cluster.run(2000);
      assert.equal(cluster.core(5 - fullId).isLeading, true);
      assert.equal(cluster.core(fullId).state.proposer.ballot, 0);
    }
  }
});

test("a full replica that had to lead hands over as soon as one with disk space is back, every time", () => {
  const { cluster, full } = led(3);
  full(3, true);
  full(2, true);
  for (let round = 0; round < 10; round += 1) {
    cluster.crash(1);
    cluster.run(3000);
    assert.ok(cluster.core(2).isLeading || cluster.core(3).isLeading);
    cluster.restart(1);
    cluster.run(300);
    assert.equal(cluster.core(1).isLeading, true);
  }
});

test("if the replica with disk space cannot lead, a full leader tries to hand over less and less often", () => {
  const { cluster, full } = led(3);
  cluster.step(2, { kind: "fenced", members: [1, 3] });
  for (const id of [1, 3]) full(id, true);
  cluster.run(300_000);
  const ballots = new Set<number>();
  for (let second = 0; second < 180; second += 1) {
    cluster.run(1000);
    ballots.add(cluster.core(2).ballot);
  }
  // Each of the two tries once a minute.
  assert.ok(ballots.size > 1 && ballots.size <= 8, `${ballots.size} ballots`);
});

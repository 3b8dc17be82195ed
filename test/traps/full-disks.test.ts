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
    state: () => cluster.ids.filter((id) => cluster.replica(id).core?.state.noticedFull === true).join(""),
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

test("if the replica with disk space cannot lead, a full leader tries to hand over only once a minute", () => {
  const { cluster, full } = led(3);
  cluster.step(2, { kind: "fenced", members: [1, 3] });
  for (const id of [1, 3]) full(id, true);
  cluster.run(10_000);
  const { ballot } = cluster.core(1);
  assert.ok(ballot > 0);
  cluster.run(40_000);
  assert.equal(cluster.core(1).ballot, ballot);
  cluster.run(30_000);
  assert.ok(cluster.core(1).ballot > ballot);
});

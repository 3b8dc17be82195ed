// E9 to E11: what the core makes of the health that the programs report.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ELECTION_MS as T } from "../../src/paxos/teaching/host.js";
import type { Ailment } from "../../src/paxos/terms/health.js";
import { majorityOf, withWitness } from "../../src/paxos/terms/membership.js";
import { Cluster } from "../core/cluster.js";

/** A cluster that replica 1 has led for a while. */
function led(replicas: number, witness?: number): Cluster {
  const membership = withWitness(majorityOf(Array.from({ length: replicas }, (_, i) => i + 1)), witness);
  const cluster = new Cluster({ replicas, membership, autoSync: true });
  cluster.elect(1);
  cluster.run(5 * T);
  return cluster;
}

function tell(cluster: Cluster, id: number, ailment: Ailment | null, hasBacklog = false): void {
  cluster.step(id, { kind: "health", health: { ailment, hasBacklog } });
  cluster.run(T / 2);
}

/** What each replica says, one digit each. */
function figures(cluster: Cluster): string {
  return cluster.ids.map((id) => cluster.core(id).health(cluster.now).toleratedFailures).join("");
}

test("E9: every replica has the leader's figure, which leaves out the voters that cannot vote, and names them", () => {
  const cluster = led(5);
  assert.equal(figures(cluster), "22222");
  tell(cluster, 4, "slowDisk");
  assert.equal(figures(cluster), "11111");
  cluster.step(2, { kind: "room", isFull: true });
  cluster.run(T / 2);
  assert.equal(figures(cluster), "00000");
  assert.deepEqual(cluster.core(5).health(cluster.now).ailing, [
    { id: 2, ailment: "fullDisk" },
    { id: 4, ailment: "slowDisk" },
  ]);
  tell(cluster, 4, null);
  assert.equal(figures(cluster), "11111");
  tell(cluster, 4, "farBehind");
  assert.equal(figures(cluster), "00000");
});

test("E9: a voter that only votes counts for the quorum, but another one must be able to take over", () => {
  for (const ailment of ["badState", "unfit"] as const) {
    const cluster = led(3);
    tell(cluster, 2, ailment);
    assert.equal(figures(cluster), "111", ailment);
    tell(cluster, 3, ailment);
    assert.equal(figures(cluster), "000", ailment);
    const withOneState = led(3, 3);
    assert.equal(figures(withOneState), "111");
    tell(withOneState, 2, ailment);
    assert.equal(figures(withOneState), "000", ailment);
  }
});

test("E9: a short silence changes nothing, and a long one does", () => {
  const cluster = led(3);
  cluster.setLink(1, 3, "silent");
  cluster.run(2 * T);
  assert.equal(cluster.core(2).health(cluster.now).toleratedFailures, 1);
  cluster.run(3 * T);
  assert.deepEqual(cluster.core(2).health(cluster.now), {
    toleratedFailures: 0,
    ailing: [{ id: 3, ailment: "silent" }],
  });
});

test("E9: the figure outlasts a leadership transfer, but not the lack of a leader", () => {
  const cluster = led(3);
  cluster.step(1, { kind: "transfer", to: 2 });
  assert.deepEqual([cluster.leaders, figures(cluster)], [[], "111"]);
  cluster.run(T);
  cluster.island(1, 2);
  cluster.run(2 * T);
  assert.equal(figures(cluster).at(-1), "0");
});

test("E9: followers that cannot reach each other could not replace the leader", () => {
  const cluster = led(3);
  cluster.setLink(2, 3, "closed");
  cluster.run(T);
  assert.equal(figures(cluster), "000");
});

test("E10: a leader with a slow disk transfers its leadership, but not if only one other disk works", () => {
  const cluster = led(3);
  tell(cluster, 2, "slowDisk");
  tell(cluster, 1, "slowDisk");
  cluster.run(2 * T);
  assert.deepEqual(cluster.leaders, [1]);
  tell(cluster, 2, null, true);
  assert.deepEqual(cluster.leaders, [3]);
});

test("E10: a leader that is far behind transfers its leadership only to a replica without a backlog", () => {
  const cluster = led(3);
  for (const id of [2, 3]) tell(cluster, id, null, true);
  tell(cluster, 1, "farBehind", true);
  cluster.run(2 * T);
  assert.deepEqual(cluster.leaders, [1]);
  tell(cluster, 2, null);
  assert.deepEqual(cluster.leaders, [2]);
});

test("E10: the leader stays if the followers notice a little later that their disks are slow too", () => {
  const cluster = led(3);
  for (const id of [1, 2, 3]) tell(cluster, id, "slowDisk");
  cluster.run(10 * T);
  assert.deepEqual(cluster.leaders, [1]);
});

test("E10: beside a witness, which has none of the chosen values, an ailing leader transfers its leadership too", () => {
  const cluster = led(3, 3);
  cluster.propose(1, "x");
  cluster.propose(1, "y");
  tell(cluster, 1, "farBehind", true);
  cluster.run(2 * T);
  assert.deepEqual(cluster.leaders, [2]);
});

test("E11: a leader with a backlog would not wait for a successor with one, but for one with a hung disk", () => {
  const cluster = led(3);
  const unready = () => [2, 3].filter((id) => cluster.core(1).knowsToBeUnready(id, cluster.now));
  tell(cluster, 2, null, true);
  tell(cluster, 3, "slowDisk");
  assert.deepEqual(unready(), [2, 3]);
  tell(cluster, 1, null, true);
  assert.deepEqual(unready(), [3]);
});

test("E11: a leader that stops or is full prefers a successor that is ready, and takes another at once", () => {
  for (const event of [{ kind: "leave" }, { kind: "room", isFull: true }] as const) {
    for (const unready of [[2], [3], [2, 3]]) {
      const cluster = led(3);
      for (const id of unready) tell(cluster, id, null, true);
      cluster.step(1, event);
      cluster.run(T / 10);
      const expected = [2, 3].filter((id) => unready.length === 2 || !unready.includes(id));
      assert.ok(
        expected.includes(cluster.leaders[0]!),
        `${event.kind}, ${unready}: ${cluster.leaders} leads`,
      );
    }
  }
});

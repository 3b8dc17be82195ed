// E2: if links fail but five replicas stay connected, some leader commits within four election timeouts, and keeps
// leading. `GRAPHS=all` runs all 728 connected graphs, `GRAPH_SEEDS=40` runs each with more seeds.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReplicaId } from "../../src/paxos/terms/ballot.js";
import { membershipOf } from "../../src/paxos/terms/membership.js";
import { Cluster } from "./cluster.js";
import type { Link } from "./world.js";

const T = 500;
/** `npm test` takes every 31st. */
const STRIDE = process.env.GRAPHS === "all" ? 1 : 31;
const SEEDS = Number(process.env.GRAPH_SEEDS ?? 1);
const IDS = [1, 2, 3, 4, 5];
const PAIRS: readonly (readonly [ReplicaId, ReplicaId])[] = [1, 2, 3, 4].flatMap((a) =>
  [2, 3, 4, 5].filter((b) => b > a).map((b) => [a, b] as const),
);

function isConnected(edges: number): boolean {
  const reached = new Set([1]);
  for (let grown = true; grown;) {
    grown = false;
    for (const [at, [a, b]] of PAIRS.entries()) {
      if ((edges & (1 << at)) === 0 || reached.has(a) === reached.has(b)) continue;
      reached.add(a).add(b);
      grown = true;
    }
  }
  return reached.size === 5;
}

const GRAPHS = Array.from({ length: 1 << PAIRS.length }, (_, edges) => edges).filter(isConnected);

/** The most replicas that one replica reaches, itself included. */
function widestReach(edges: number): number {
  const links = PAIRS.filter((_, at) => (edges & (1 << at)) !== 0);
  return 1 + Math.max(...IDS.map((id) => links.filter((pair) => pair.includes(id)).length));
}

function describe(edges: number): string {
  return PAIRS.filter((_, at) => (edges & (1 << at)) !== 0)
    .map(([a, b]) => `${a}-${b}`)
    .join(" ");
}

/** Returns how many new ballots began, not counting the first 4 T after the first commit. */
function run(edges: number, seed: number, link: Link, accept: number): number {
  const membership = membershipOf(IDS, { accept, prepare: 6 - accept });
  const cluster = new Cluster({ replicas: 5, membership, seed: edges * 100 + seed, latencyMs: [1, 3] });
  assert.ok(cluster.run(4 * T, () => cluster.leaders.length === 1));
  cluster.run(2 * T);
  for (const [at, [a, b]] of PAIRS.entries()) if ((edges & (1 << at)) === 0) cluster.setLink(a, b, link);
  const before = cluster.ghost.chosenPrefix;
  for (const id of cluster.ids) cluster.propose(id, `from ${id}`);
  const commits = cluster.run(4 * T, () => cluster.ghost.chosenPrefix > before);
  assert.ok(commits, `${describe(edges)} (${link}, seed ${seed}): nothing chosen within 4 T`);
  cluster.run(4 * T);
  const ballots = cluster.ghost.ballotLife.size;
  cluster.run(20 * T);
  return cluster.ghost.ballotLife.size - ballots;
}

for (const link of ["silent", "closed"] as const) {
  for (const accept of [3, 4]) {
    test(`every connected graph of five replicas commits within 4 T, then keeps its leader (links ${link}, accept ${accept})`, () => {
      assert.equal(GRAPHS.length, 728);
      const graphs = GRAPHS.filter((edges) => widestReach(edges) >= accept);
      const restless: string[] = [];
      for (let at = 0; at < graphs.length; at += STRIDE) {
        const edges = graphs[at]!;
        for (let seed = 1; seed <= SEEDS; seed += 1) {
          const changes = run(edges, seed, link, accept);
          if (changes > 0) restless.push(`${describe(edges)} seed ${seed}: ${changes}`);
        }
      }
      assert.deepEqual(restless, []);
    });
  }
}

test("quorum loss: the only replica that reaches a quorum becomes leader, however often the others run", () => {
  const late: string[] = [];
  for (const link of ["silent", "closed"] as const) {
    for (let hub = 1; hub <= 5; hub += 1) {
      for (let seed = 1; seed <= 30; seed += 1) {
        const star = PAIRS.reduce((edges, pair, at) => (pair.includes(hub) ? edges | (1 << at) : edges), 0);
        const cluster = new Cluster({ replicas: 5, seed, latencyMs: [1, 3] });
        cluster.elect((hub % 5) + 1);
        cluster.run(T);
        for (const [at, [a, b]] of PAIRS.entries()) if ((star & (1 << at)) === 0) cluster.setLink(a, b, link);
        const isLed = () => cluster.leaders.includes(hub);
        if (!cluster.run(4 * T, isLed)) late.push(`${describe(star)} (${link}, seed ${seed})`);
      }
    }
  }
  assert.deepEqual(late, []);
});

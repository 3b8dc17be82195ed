// Placement at sizes that the simulator does not run.
import assert from "node:assert/strict";
import { test } from "node:test";
import { afterMove, firstPlacement, improvement, spreadLeaders } from "./layout.js";

const upTo = (count: number) => Array.from({ length: count }, (_, i) => i + 1);

function spreadOf(places: readonly number[], nodes: readonly number[]): number {
  const counts = nodes.map((node) => places.filter((place) => place === node).length);
  return Math.max(...counts) - Math.min(...counts);
}

test("a new node gets its share, with no more moves than that", () => {
  for (const [shards, size] of [
    [12, 3],
    [12, 5],
    [12, 11],
    [64, 7],
    [64, 30],
    [64, 100],
  ] as const) {
    const rules = { copies: 3, zones: {} };
    const nodes = upTo(size + 1);
    let wanted = firstPlacement(shards, rules, upTo(size));
    let moves = 0;
    for (
      let move = improvement({ ...rules, wanted }, nodes);
      move;
      move = improvement({ ...rules, wanted }, nodes)
    ) {
      wanted = afterMove(wanted, move);
      moves = moves + 1;
    }
    assert.equal(moves, Math.floor((3 * shards) / nodes.length));
    assert.ok(
      spreadOf(wanted.flat(), nodes) <= 1 && spreadOf(spreadLeaders(wanted, []), nodes) <= 1,
      `${shards} on ${size}`,
    );
  }
});

test("shards zones ignored: zones come before even loads", () => {
  const zones: Record<number, string> = { 1: "a", 2: "a", 3: "a", 4: "b", 5: "b", 6: "c" };
  for (const nodes of firstPlacement(64, { copies: 3, zones }, upTo(6)))
    assert.deepEqual(nodes.map((node) => zones[node]).sort(), ["a", "b", "c"]);
});

test("shards leaders piled: a node that leads all shards hands the others their shares", () => {
  const nodes = upTo(3);
  const leaders = spreadLeaders([nodes, nodes, nodes], [1, 1, 1]);
  assert.deepEqual(leaders.toSorted(), nodes);
});

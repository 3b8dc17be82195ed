// Which moves hold up the others.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { View } from "../mesh/view.js";
import { waitsForAbsent } from "./next-step.js";

test("a move from node 3 to node 4 waits if its target is down, or most of its voters", () => {
  const members = [1, 2, 3, 4].map((id) => ({ id, node: id, isVoter: id !== 4 }));
  const waitsWith = (...up: number[]) => {
    const copies = [up.map((id) => ({ id, node: id, phase: "running", leader: 0, nextId: 5, members }))];
    const nodes = new Map(up.map((id) => [id, {}]));
    return waitsForAbsent({ plan: { wanted: [[1, 2, 4]] }, nodes, copies } as unknown as View, 0);
  };
  assert.equal(waitsWith(1, 2, 3, 4), false);
  assert.equal(waitsWith(2, 3, 4), false);
  assert.equal(waitsWith(1, 2, 3), true);
  assert.equal(waitsWith(2, 4), true);
});

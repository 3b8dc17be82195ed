// When a node stops being new (H12).
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberStatus } from "../../../library/replica/members/member-status.js";
import type { FormedView } from "../mesh/view.js";
import { hasArrived } from "./arrival.js";

/** Whether the last of `nodes` has arrived, if the only shard should have three copies and has them on `voters`. */
function hasLastArrived(
  nodes: number[],
  voters: number[],
  draining: number[] = [],
  former: number[] = [],
): boolean {
  const roster = [
    ...voters.map((id) => ({ id, node: id, isVoter: true })),
    ...former.map((id) => ({ id, node: id, isVoter: false, goal: "gone" })),
  ];
  const copies = voters.map((id) => ({
    id,
    node: id,
    phase: "running",
    leader: 1,
    ballot: 1,
    isServing: true,
    members: roster,
  }));
  const plan = { copies: 3, draining, zones: Object.fromEntries(nodes.map((id) => [id, ""])) };
  const members = nodes.map((id) => ({ id, goal: "voter", isVoter: true, hasStarted: true }));
  const view = { plan, shards: [{ copies }] } as unknown as FormedView;
  return hasArrived(view, nodes.at(-1)!, members as unknown as MemberStatus[]);
}

test("a node has not arrived while a shard has fewer copies than it could have", () => {
  assert.equal(hasLastArrived([1, 2, 4], [1, 2]), false);
  assert.equal(hasLastArrived([1, 2, 4], [1, 2, 4]), true);
  assert.equal(hasLastArrived([1, 2], [1, 2]), true);
  assert.equal(hasLastArrived([1, 2, 4], [1, 4], [2]), true);
});

test("a node has not arrived while a shard still needs its former voters", () => {
  assert.equal(hasLastArrived([1, 2, 4], [1, 2, 4], [], [3]), false);
});

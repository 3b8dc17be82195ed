// Which moves hold up the others, and who votes in the placement group.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ShardView, View } from "../mesh/view.js";
import { nextStep, nextVoter, type Situation, waitsForAbsent } from "./next-step.js";

test("shards drain hasty: a move from node 3 to node 4 waits if its target is down, or most of its voters", () => {
  const members = [1, 2, 3, 4].map((id) => ({ id, node: id, isVoter: id !== 4 }));
  const waitsWith = (...up: number[]) => {
    const copies = up.map((id) => ({ id, node: id, phase: "running", leader: 0, nextId: 5, members }));
    const nodes = new Map(up.map((id) => [id, {}]));
    return waitsForAbsent(
      { nodes } as unknown as View,
      { wanted: [1, 2, 4], copies } as unknown as ShardView,
    );
  };
  assert.equal(waitsWith(1, 2, 3, 4), false);
  assert.equal(waitsWith(2, 3, 4), false);
  assert.equal(waitsWith(1, 2, 3), true);
  assert.equal(waitsWith(2, 4), true);
});

test("the placement group gets five voters, and more only if it then survives the loss of any zone", () => {
  /** Each letter is a node's zone; a space is a node without one. */
  const promoted = (voting: string, learning: string): string => {
    const zones = [...voting, ...learning].map((zone) => zone.trim());
    const voters = [...zones.keys()].slice(0, voting.length);
    for (;;) {
      const learners = [...zones.keys()].filter((id) => !voters.includes(id));
      const next = nextVoter(voters, learners, zones);
      if (next === undefined)
        return voters
          .slice(voting.length)
          .map((id) => zones[id] || " ")
          .join("");
      voters.push(next);
    }
  };
  assert.equal(promoted("   ", "    "), "  ");
  assert.equal(promoted("aab", "aabbcc"), "cb");
  assert.equal(promoted("aabbc", "abc"), "");
  assert.equal(promoted("aaabb", "bccc"), "cc");
  assert.equal(promoted("aaabb", "abbbc"), "cb");
  assert.equal(promoted("aaaaa", "bbbbcccc"), "bcbcbc");
  assert.equal(promoted("aaabb", "aabbbb"), "");
  assert.equal(promoted("aaabb", "ac"), "");
});

/** The step while node 0 is drained. Each letter is a node's zone, and the only shard has no leader unless `isLed`. */
function stepInDrain(voting: string, learning: string, isLed: boolean) {
  const zones = [...voting, ...learning];
  const members = zones.map((_, id) => ({ id, goal: id < voting.length ? "voter" : "learner" }));
  const nodes = new Map(zones.map((zone, id) => [id, { facts: { zone } }]));
  const roster = [{ id: 1, node: 1, isVoter: true, goal: "voter" }];
  const copies = [{ id: 1, node: 1, phase: "running", leader: Number(isLed), ballot: 1, members: roster }];
  const plan = {
    wanted: [[1]],
    copies: 1,
    zones: { ...zones },
    draining: [0],
    arrived: [...zones.keys()],
    catalog: { generation: 1 },
    lease: null,
    version: 6,
  };
  const view = { stage: "formed", self: 1, plan, nodes, shards: [{ shard: 0, wanted: [1], copies }] };
  return nextStep({ view, members, overdue: [], lease: null, version: 6 } as unknown as Situation);
}

test("shards votes in one zone: a drain gives no zone half of the votes, and does not wait for an extra voter", () => {
  assert.deepEqual(stepInDrain("aabbc", "ac", true), { kind: "promote", node: 6 });
  assert.deepEqual(stepInDrain("caaabbc", "c", false), { kind: "promote", node: 7 });
  assert.deepEqual(stepInDrain("caaabbc", "c", true), { kind: "remove", node: 0 });
});

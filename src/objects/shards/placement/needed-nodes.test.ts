// Which nodes a shard needs.
import assert from "node:assert/strict";
import { test } from "node:test";
import { idleReport, type ShardMember } from "../mesh/reports.js";
import type { PlannedView } from "../mesh/view.js";
import { whyNeeded } from "./needed-nodes.js";

interface Scene {
  readonly voters: readonly number[];
  readonly running: readonly number[];
  /** A move that is in the shard's roster. */
  readonly move?: { readonly from: number; readonly to: number };
  /** The successor has its vote, but the change is not settled. */
  readonly isHandedOver?: boolean;
  readonly wanted?: readonly number[];
  readonly staying?: readonly number[];
}

function memberOn(node: number, replaces?: number): ShardMember {
  const isVoter = replaces === undefined;
  return { id: node, node, isVoter, replaces, goal: "voter", hasStarted: true, priority: 0, diskId: "" };
}

function reasonFor(
  node: number,
  { voters, running, move, isHandedOver, wanted = voters, staying = running }: Scene,
): string {
  const members = [...voters.map((id) => memberOn(id)), ...(move ? [memberOn(move.to, move.from)] : [])].map(
    (member) => (isHandedOver ? { ...member, isVoter: member.id !== move?.from } : member),
  );
  const copies = members
    .filter(({ id }) => running.includes(id))
    .map(({ id, isVoter }) => ({
      ...idleReport(0, id, id, "running"),
      isServing: isVoter,
      members,
      nextId: 9,
    }));
  const view = { nodes: new Map(running.map((id) => [id, {}])), shards: [{ shard: 0, wanted, copies }] };
  return whyNeeded(view as unknown as PlannedView, node, staying) ?? "";
}

test("a node that is down may go if the others are a majority", () => {
  assert.equal(reasonFor(3, { voters: [1, 2, 3], running: [1, 2] }), "");
  assert.match(
    reasonFor(3, { voters: [1, 2, 3], running: [1, 4] }),
    /shard 0 has no majority: start nodes 2, 3 /,
  );
  assert.match(reasonFor(2, { voters: [1, 2], running: [1] }), /no majority: start node 2 /);
  assert.match(reasonFor(2, { voters: [2], running: [1] }), /no majority: .* snapshot\(\{ local: true \}\)/);
});

test("a running node may go only if it has no copy, and is to get none", () => {
  const running = [1, 2, 3, 4];
  assert.equal(reasonFor(4, { voters: [1, 2, 3], running }), "");
  assert.match(reasonFor(3, { voters: [1, 2, 3], running }), /node 3 is running/);
  assert.match(reasonFor(4, { voters: [1, 2, 3], wanted: [1, 2, 4], running }), /node 4 is running/);
});

test("no node may go while the roster of a shard is in doubt", () => {
  assert.match(reasonFor(4, { voters: [1, 2, 3], running: [1, 5] }), /shard 0 has no majority/);
});

test("a node that is being replaced does not stand in for another", () => {
  assert.match(reasonFor(3, { voters: [1, 2, 3], running: [1, 2], staying: [1] }), /would have no majority/);
});

test("the voters after a move count too, whether the plan or only the roster has it", () => {
  const scene = { voters: [1, 2, 3], running: [2, 3] };
  assert.match(reasonFor(1, { ...scene, wanted: [1, 2, 4] }), /no majority among nodes 1, 2, 4/);
  assert.match(reasonFor(1, { ...scene, move: { from: 3, to: 4 } }), /no majority among nodes 1, 2, 4/);
  assert.equal(reasonFor(4, { ...scene, wanted: [2, 3, 4], move: { from: 1, to: 4 } }), "");
});

test("until a change is settled, the voters before it must keep a majority too", () => {
  const scene = { voters: [1, 2, 3], move: { from: 1, to: 4 }, isHandedOver: true, wanted: [2, 3, 4] };
  assert.match(reasonFor(2, { ...scene, running: [3, 4] }), /no majority among nodes 1, 2, 3/);
  assert.equal(reasonFor(1, { ...scene, running: [2, 3, 4] }), "");
});

test("a successor on the same node does not stand in for the former voter", () => {
  const members = [
    { ...memberOn(1), isVoter: false },
    memberOn(2),
    memberOn(3),
    { ...memberOn(1, 1), id: 4, isVoter: true },
  ];
  const copies = [idleReport(0, 1, 4, "running"), idleReport(0, 3, 3, "running")].map((copy) => ({
    ...copy,
    isServing: true,
    members,
    nextId: 5,
  }));
  const view = {
    nodes: new Map([
      [1, {}],
      [3, {}],
    ]),
    shards: [{ shard: 0, wanted: [1, 2, 3], copies }],
  };
  assert.match(whyNeeded(view as unknown as PlannedView, 2, [1, 3]) ?? "", /would have no majority/);
});

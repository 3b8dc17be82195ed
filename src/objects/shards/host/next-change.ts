// The next change that takes a shard's roster towards the plan. It follows from the present state alone, so the next
// leader goes on where this one stops.
// Rule: a voter leaves only when its successor votes, which keeps the tolerance (H2).
import { assert } from "../../../base/assert.js";
import type { NodeId, ShardMember } from "../mesh/reports.js";
import type { ShardView } from "../mesh/view.js";

export type Change =
  | { readonly kind: "add"; readonly node: NodeId; readonly replaces: number | undefined }
  | { readonly kind: "remove"; readonly id: number; readonly leastVoters: number }
  | { readonly kind: "setPriority"; readonly id: number; readonly priority: number };

/** `members` is the leader's own roster. Null if there is nothing to do, or nothing but to wait. */
export function nextChange(members: readonly ShardMember[], shard: ShardView): Change | null {
  const change = chooseChange(members, shard);
  if (change?.kind === "remove") {
    const otherVoters = members.filter(({ id, isVoter }) => isVoter && id !== change.id);
    const isVoter = members.some((member) => member.id === change.id && member.isVoter);
    assert(
      !isVoter || otherVoters.length >= shard.wanted.length,
      "a voter leaves only when its successor votes",
    );
  }
  return change;
}

function chooseChange(
  members: readonly ShardMember[],
  { wanted, wantedLeader, copies }: ShardView,
): Change | null {
  const phaseOf = ({ id }: ShardMember): string | undefined => copies.find((copy) => copy.id === id)?.phase;
  const listed = members.filter(({ goal }) => goal !== "gone");
  const staying = listed.filter(({ id }) => !listed.some(({ replaces }) => replaces === id));
  const unwanted = staying.filter((member) => !wanted.includes(member.node) || phaseOf(member) === "lost");

  const missing = wanted.find((node) => members.every((member) => member.node !== node));
  const removal = (id: number): Change => ({ kind: "remove", id, leastVoters: wanted.length });

  const abandoned = unwanted.find(({ isVoter }) => !isVoter);
  if (abandoned !== undefined) {
    // It may get its vote before this change is made. Replacing it is right even then, and removing it is refused.
    const { id } = abandoned;
    return missing ? { kind: "add", node: missing, replaces: id } : removal(id);
  }
  const lost = unwanted.find(({ node }) => wanted.includes(node));
  if (lost !== undefined) return { kind: "add", node: lost.node, replaces: lost.id };

  const leaving = unwanted.find((member) => phaseOf(member) !== "running") ?? unwanted[0];
  if (missing !== undefined) return { kind: "add", node: missing, replaces: leaving?.id };
  const isComplete = wanted.every((node) => staying.some((member) => member.node === node && member.isVoter));
  if (!isComplete) return null;
  if (leaving !== undefined) return removal(leaving.id);

  const misranked = staying.find(({ node, priority }) => priority !== Number(node === wantedLeader));
  return misranked === undefined
    ? null
    : { kind: "setPriority", id: misranked.id, priority: Number(misranked.node === wantedLeader) };
}

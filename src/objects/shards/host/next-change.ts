// The next change that takes a shard's roster towards the plan. It follows from the present state alone, so the next
// leader goes on where this one stops. Rule: a voter leaves only when its successor votes, which keeps the tolerance.
import type { CopyReport, NodeId, ShardMember } from "../mesh/view.js";

export type Change =
  | { readonly kind: "add"; readonly node: NodeId; readonly replaces: number | undefined }
  | { readonly kind: "remove"; readonly id: number; readonly leastVoters: number }
  | { readonly kind: "rank"; readonly id: number; readonly priority: number };

/** `copies`: what the connected nodes say about theirs. Null if there is nothing to do, or nothing but to wait. */
export function nextChange(
  members: readonly ShardMember[],
  wanted: readonly NodeId[],
  leader: NodeId,
  copies: readonly CopyReport[],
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

  const misranked = staying.find(({ node, priority }) => priority !== Number(node === leader));
  return misranked === undefined
    ? null
    : { kind: "rank", id: misranked.id, priority: Number(misranked.node === leader) };
}

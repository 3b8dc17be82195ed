// When a node stops being new (H12). As in G9, it may be there in place of one that is lost. An orchestrator that
// replaces one machine after the other must not take a second copy away before the first is rebuilt.
import type { MemberStatus } from "../../../library/replica/members/member-status.js";
import { leaderAmong, type NodeId } from "../mesh/reports.js";
import type { FormedView, ShardView } from "../mesh/view.js";

/** Whether the plan knows `node`, it has any vote that it is to have among the `members`, and no shard lacks a copy. */
export function hasArrived(view: FormedView, node: NodeId, members: readonly MemberStatus[]): boolean {
  const hasPlace = members.some(({ id, goal, isVoter }) => id === node && (isVoter || goal === "learner"));
  return hasPlace && node in view.plan.zones && view.shards.every(hasAllCopies);
}

function hasAllCopies({ copies }: ShardView): boolean {
  const voters = leaderAmong(copies)?.members.filter(({ isVoter }) => isVoter);
  return voters?.every(({ id }) => copies.some((copy) => copy.id === id && copy.isServing)) ?? false;
}

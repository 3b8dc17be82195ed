// When a node stops being new (H12). As in G9, it may be there in place of one that is lost. An orchestrator that
// replaces one machine after the other must not take a second copy away before the first is rebuilt.
import { executing, type MemberStatus } from "../../../library/for-products/replicas.js";
import { formerVoters, leaderAmong, type NodeId } from "../mesh/reports.js";
import type { FormedView, ShardView } from "../mesh/view.js";

/** Whether the plan knows `node`, it has any vote that it is to have among the `members`, and no shard lacks a copy. */
export function hasArrived(view: FormedView, node: NodeId, members: readonly MemberStatus[]): boolean {
  const hasPlace = members.some(({ id, goal, isVoter }) => id === node && (isVoter || goal === "learner"));
  const { zones, draining, copies } = view.plan;
  const hosts = executing(members).filter(({ id }) => id in zones && !draining.includes(id));
  // A shard that has given up a lost copy lacks one, although all that it lists are serving.
  const expected = Math.min(copies, hosts.length);
  return hasPlace && node in zones && view.shards.every((shard) => hasAllCopies(shard, expected));
}

function hasAllCopies({ copies }: ShardView, expected: number): boolean {
  const members = leaderAmong(copies)?.members;
  if (members === undefined || formerVoters(members).length > 0) return false;
  const voters = members.filter(({ isVoter }) => isVoter);
  if (voters.length < expected) return false;
  return voters.every(({ id }) => copies.some((copy) => copy.id === id && copy.isServing));
}

// Whether the shards can do without a node (H11). The placement group's leader asks this before it accepts any request
// that removes or replaces a node, and again before the node leaves the roster, which cannot be undone.
// Rule: only copies that serve now count, so a leader that knows too little refuses.
import { bestInformed, formerVoters, type NodeId } from "../mesh/reports.js";
import { hasMajority, type PlannedView, type ShardView, servingAmong, votersOf } from "../mesh/view.js";

const IF_LOST =
  "if they are lost for good, save what is left with snapshot({ local: true }), and restore that into a new cluster";

/**
 * Why `node` must not be given up, as a sentence; null if it may. `staying` are the nodes that are neither being
 * removed nor replaced. Only their copies can stand in for those of `node`.
 */
export function whyNeeded(view: PlannedView, node: NodeId, staying: readonly NodeId[]): string | null {
  for (const shard of view.shards) {
    const reason = whyNeededBy(shard, node, view.nodes.has(node), staying);
    if (reason !== null) return reason;
  }
  return null;
}

function whyNeededBy(
  view: ShardView,
  node: NodeId,
  isRunning: boolean,
  staying: readonly NodeId[],
): string | null {
  const { shard, wanted } = view;
  // Without a majority, even the roster is in doubt: the shard may have moved to this node.
  if (!hasMajority(view)) return withoutMajority(view, node);
  const involving = [votersBeforeChange(view), votersOf(view), votersAfterMoves(view), wanted].filter(
    (nodes) => nodes.includes(node),
  );
  if (involving.length > 0 && isRunning)
    return `node ${node} is running, and shard ${shard} needs it: add the new node without replaces, and then drain this one`;
  // A successor on the node of a former voter does not have that one's votes.
  const former = formerVoters(bestInformed(view.copies)?.members ?? []).map((member) => member.node);
  const remaining = (nodes: readonly NodeId[]): NodeId[] =>
    servingAmong(view, nodes).filter((other) => staying.includes(other) && !former.includes(other));
  const endangered = involving.find((nodes) => 2 * remaining(nodes).length <= nodes.length);
  if (endangered === undefined) return null;
  return (
    `without node ${node}, shard ${shard} would have no majority among ${listed(endangered)}, some of which are ` +
    "still getting their copy or being replaced: wait for that, or call it off with removeMember for the new node"
  );
}

/** Until a change of the voters is settled, the shard also needs a majority of those before it. */
function votersBeforeChange({ copies }: ShardView): NodeId[] {
  const members = bestInformed(copies)?.members ?? [];
  const former = formerVoters(members);
  const kept = members.filter(
    ({ isVoter, replaces }) => isVoter && !former.some(({ id }) => id === replaces),
  );
  return [...former, ...kept].map(({ node }) => node);
}

/** A successor that has caught up may get its vote at any moment, even if the plan has changed since. */
function votersAfterMoves({ copies }: ShardView): NodeId[] {
  const members = bestInformed(copies)?.members ?? [];
  return members
    .filter(({ id, goal }) => goal !== "gone" && !members.some(({ replaces }) => replaces === id))
    .map(({ node }) => node);
}

/** The refusal for `node` while a shard has no majority. */
export function withoutMajority(view: ShardView, node: NodeId): string {
  const voters = votersOf(view);
  const serving = servingAmong(view, voters);
  const missing = voters.filter((voter) => !serving.includes(voter));
  return `node ${node} cannot be given up while shard ${view.shard} has no majority: start ${listed(missing)} with the data from before; ${IF_LOST}`;
}

function listed(nodes: readonly NodeId[]): string {
  return `${nodes.length === 1 ? "node" : "nodes"} ${nodes.toSorted((a, b) => a - b).join(", ")}`;
}

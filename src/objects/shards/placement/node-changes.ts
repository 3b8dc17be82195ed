// How nodes come and go: the rules that the shards add to those for any member, and a drain.

import { isBusy, MemberError, MemberRemoved, Unavailable } from "../../../library/for-products/errors.js";
import { executing, type OwnerRules, waitUntil } from "../../../library/for-products/replicas.js";
import { wasRemoved } from "../../../paxos/cluster/roster.js";
import { isFormed } from "../mesh/plan.js";
import type { NodeId } from "../mesh/reports.js";
import { hasMajority, plannedView, type View, votersOf } from "../mesh/view.js";
import { whyNeeded, withoutMajority } from "./needed-nodes.js";
import { PLACEMENT_VOTERS } from "./next-step.js";
import { type PlacementGroup, planIn, revisePlan } from "./placement-group.js";

/** The hub. Its view changes all the time. */
interface Overview {
  readonly placementGroup: PlacementGroup;
  readonly view: View;
}

/** The rules that the placement group's leader applies to every roster change, no matter who requested it. */
export function nodeRules(overview: Overview): OwnerRules {
  return {
    maxVoters: PLACEMENT_VOTERS,
    whyNeeded(node) {
      const { replica } = overview.placementGroup;
      // The plan in the view may be a moment older.
      const plan = planIn(replica.machine);
      if (plan === null) return null;
      const members = replica.members();
      const staying = executing(members)
        .map(({ id }) => id)
        .filter((id) => !members.some(({ replaces }) => replaces === id));
      return whyNeeded(plannedView(overview.view, plan, true), node, staying);
    },
  };
}

/** Resolves when the node has left, however long its shards take to move. */
export async function drainNode(overview: Overview, node: NodeId): Promise<void> {
  const { replica } = overview.placementGroup;
  const hasLeft = (): boolean =>
    (replica.roster !== null && wasRemoved(replica.roster, node)) ||
    (node === replica.options.id && replica.failure instanceof MemberRemoved);
  await markAsDraining(overview, node).catch((error: unknown) => {
    // A node without copies can be removed before it learns that its command has succeeded.
    if (!isBusy(error) || !hasLeft()) throw error;
  });
  await waitUntil(replica, hasLeft);
  if (!hasLeft()) replica.checkOpen();
}

async function markAsDraining(overview: Overview, node: NodeId): Promise<void> {
  const group = overview.placementGroup;
  const { replica, embedded } = group;
  for (let isMarked = false; !isMarked;) {
    const plan = await embedded.read("plan");
    const nodes = executing(replica.members()).map(({ id }) => id);
    if (!nodes.includes(node)) return replica.removeMember(node);
    if (plan === null || !isFormed(plan))
      throw new Unavailable("no node can leave before the shards are formed");
    const { revision, draining, copies } = plan;
    const running = [replica.options.id, ...replica.status().connected];
    // An upgrade may be waiting for this very node, and until then the plan cannot change (V8).
    const blocksUpgrade = !replica.takesCommands && !running.includes(node);
    if (draining.includes(node) && !blocksUpgrade) break;
    // The leader would keep the node anyway, but the caller would wait without being told why.
    const { shards } = plannedView(overview.view, plan, true);
    const stranded = shards.find((shard) => votersOf(shard).includes(node) && !hasMajority(shard));
    if (stranded !== undefined && !running.includes(node))
      throw new MemberError("MEMBER_NEEDED", withoutMajority(stranded, node));
    const otherWay = blocksUpgrade ? `call addMember with replaces: ${node}` : "lower the option copies";
    if (nodes.filter((id) => id !== node && running.includes(id) && !draining.includes(id)).length < copies)
      throw new MemberError(
        "MEMBER_NEEDED",
        `without node ${node}, too few nodes are running for ${copies} copies of each shard: start or add one, or ${otherWay}`,
      );
    if (blocksUpgrade) return replica.removeMember(node);
    isMarked = await revisePlan(group, revision, { draining: [...draining, node] });
  }
}

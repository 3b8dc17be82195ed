// How nodes come and go: the rules that the shards add to those for any member, and a drain.
import { allKnow } from "../../../base/protocol-versions.js";
import { executing } from "../../../library/api/version.js";
import { waitUntil } from "../../../library/api/waiting.js";
import { isBusy, Unavailable } from "../../../library/replica/calls/errors.js";
import type { OwnerRules } from "../../../library/replica/members/goals.js";
import { MemberError, MemberRemoved } from "../../../library/replica/members/member-error.js";
import type { MemberStatus } from "../../../library/replica/members/member-status.js";
import type { NewMember } from "../../../library/replica/members/requests.js";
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

/** A leader of release 0.4.0 leaves the rules to the node that is asked, so during an upgrade this one applies them. */
export async function addNode(overview: Overview, member: NewMember): Promise<MemberStatus> {
  const { replica } = overview.placementGroup;
  if (!allKnow(replica.roster, "nodeRules")) await catchUp(overview.placementGroup);
  if (allKnow(replica.roster, "nodeRules")) return replica.addMember(member);
  // If the argument is not an object, the replica reports that.
  const replaces = member?.replaces;
  if (replaces === undefined) {
    const isFull = replica.members().filter(({ goal }) => goal === "voter").length >= PLACEMENT_VOTERS;
    return replica.addMember(isFull ? { ...member, learner: true } : member);
  }
  const reason = nodeRules(overview).whyNeeded(replaces);
  if (reason !== null) throw new MemberError("MEMBER_NEEDED", reason);
  return replica.addMember(member);
}

/** A node that has just started may know neither the roster nor the plan. */
async function catchUp({ replica, embedded }: PlacementGroup): Promise<void> {
  // A read would wait without a limit for a node that finds no cluster to join.
  const at = replica.clock.now() + replica.options.requestTimeoutMs;
  await waitUntil(replica, () => replica.hasMachine, { at });
  replica.checkOpen();
  if (!replica.hasMachine) throw replica.notReady();
  await embedded.read("plan");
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
  for (let isMarked = false; !isMarked; ) {
    const plan = await embedded.read("plan");
    const nodes = executing(replica.members()).map(({ id }) => id);
    if (!nodes.includes(node)) return replica.removeMember(node);
    if (plan === null || !isFormed(plan))
      throw new Unavailable("no node can leave before the shards are formed");
    const { revision, draining, copies } = plan;
    if (draining.includes(node)) break;
    const running = [replica.options.id, ...replica.status().connected];
    // The leader would keep the node anyway, but the caller would wait without being told why.
    const { shards } = plannedView(overview.view, plan, true);
    const stranded = shards.find((shard) => votersOf(shard).includes(node) && !hasMajority(shard));
    if (stranded !== undefined && !running.includes(node))
      throw new MemberError("MEMBER_NEEDED", withoutMajority(stranded, node));
    if (nodes.filter((id) => id !== node && running.includes(id) && !draining.includes(id)).length < copies)
      throw new MemberError(
        "MEMBER_NEEDED",
        `without node ${node}, too few nodes are running for ${copies} copies of each shard: start or add one, or lower the option copies`,
      );
    isMarked = await revisePlan(group, revision, { draining: [...draining, node] });
  }
}

// Adds and removes nodes. Rule: a node leaves the placement group only when its shards have moved, or if it is down.
import { executing } from "../../../library/api/version.js";
import { waitUntil } from "../../../library/api/waiting.js";
import { isBusy, Unavailable } from "../../../library/replica/calls/errors.js";
import { MemberError, MemberRemoved } from "../../../library/replica/members/member-error.js";
import type { MemberStatus } from "../../../library/replica/members/member-status.js";
import type { NewMember } from "../../../library/replica/members/requests.js";
import { wasRemoved } from "../../../paxos/cluster/roster.js";
import { isFormed } from "../mesh/plan.js";
import type { NodeId } from "../mesh/reports.js";
import { PLACEMENT_VOTERS } from "./next-step.js";
import { type PlacementGroup, revisePlan } from "./placement-group.js";

export async function addNode({ replica }: PlacementGroup, member: NewMember): Promise<MemberStatus> {
  const { id, connected } = replica.status();
  const replaces = member?.replaces;
  if (replaces !== undefined && [id, ...connected].includes(replaces))
    throw new MemberError(
      "MEMBER_NEEDED",
      `node ${replaces} is running, and its shards need it: add the new node without replaces, and then drain this one`,
    );
  const isFull = replica.members().filter(({ goal }) => goal === "voter").length >= PLACEMENT_VOTERS;
  return replica.addMember(isFull && replaces === undefined ? { ...member, learner: true } : member);
}

/** Resolves when the node has left, however long its shards take to move. */
export async function drainNode(group: PlacementGroup, node: NodeId): Promise<void> {
  const { replica } = group;
  const hasLeft = (): boolean =>
    (replica.roster !== null && wasRemoved(replica.roster, node)) ||
    (node === replica.options.id && replica.failure instanceof MemberRemoved);
  await markAsDraining(group, node).catch((error: unknown) => {
    // A node without copies can be removed before it learns that its command has succeeded.
    if (!isBusy(error) || !hasLeft()) throw error;
  });
  await waitUntil(replica, hasLeft);
  if (!hasLeft()) replica.checkOpen();
}

async function markAsDraining(group: PlacementGroup, node: NodeId): Promise<void> {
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
    if (nodes.filter((id) => id !== node && running.includes(id) && !draining.includes(id)).length < copies)
      throw new MemberError(
        "MEMBER_NEEDED",
        `without node ${node}, too few nodes are running for ${copies} copies of each shard: start or add one, or lower the option copies`,
      );
    isMarked = await revisePlan(group, revision, { draining: [...draining, node] });
  }
}

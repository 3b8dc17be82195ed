// Adds and removes nodes. Rule: a node leaves the directory only when its shards have moved, or if it is down.
import { executing } from "../../../library/api/version.js";
import { waitUntil } from "../../../library/api/waiting.js";
import { Unavailable } from "../../../library/replica/calls/errors.js";
import { MemberError, MemberRemoved } from "../../../library/replica/members/member-error.js";
import type { MemberStatus } from "../../../library/replica/members/member-status.js";
import type { NewMember } from "../../../library/replica/members/requests.js";
import { wasRemoved } from "../../../paxos/cluster/roster.js";
import { isFormed, type NodeId } from "../mesh/view.js";
import type { Directory } from "./directory.js";
import { DIRECTORY_VOTERS } from "./next-step.js";

export async function addNode({ replica }: Directory, member: NewMember): Promise<MemberStatus> {
  const { id, connected } = replica.status();
  const replaces = member?.replaces;
  if (replaces !== undefined && [id, ...connected].includes(replaces))
    throw new MemberError(
      "MEMBER_NEEDED",
      `node ${replaces} is running, and its shards need it: add the new node without replaces, and then drain this one`,
    );
  const isFull = replica.members().filter(({ goal }) => goal === "voter").length >= DIRECTORY_VOTERS;
  return replica.addMember(isFull && replaces === undefined ? { ...member, learner: true } : member);
}

/** Resolves when the node has left, however long its shards take to move. */
export async function drainNode({ replica, embedded }: Directory, node: NodeId): Promise<void> {
  const hasLeft = (): boolean =>
    (replica.roster !== null && wasRemoved(replica.roster, node)) ||
    (node === replica.options.id && replica.failure instanceof MemberRemoved);
  for (let isMarked = false; !isMarked; ) {
    const plan = await embedded.read("plan");
    const nodes = executing(replica.members()).map(({ id }) => id);
    if (!nodes.includes(node)) return replica.removeMember(node);
    if (!isFormed(plan)) throw new Unavailable("no node can leave before the shards are formed");
    const { revision, draining, copies } = plan!;
    if (draining.includes(node)) break;
    if (nodes.filter((id) => id !== node && !draining.includes(id)).length < copies)
      throw new MemberError(
        "MEMBER_NEEDED",
        `without node ${node}, too few nodes are left for ${copies} copies of each shard: add one first, or lower the option copies`,
      );
    isMarked = await embedded.propose({ planShards: [revision, { draining: [...draining, node] }] });
  }
  await waitUntil(replica, hasLeft);
  if (!hasLeft()) replica.checkOpen();
}

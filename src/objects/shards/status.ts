// The status of a node with shards, from that of its member of the placement group and from its view.
import type { MemberStatus, ReplicaStatus } from "../../library/for-products/replicas.js";
import { totalBacklog } from "../machine/pending-work.js";
import type { NodeStatus, PlacedShard, Placement } from "../node/node-status.js";
import { bestInformed, leaderAmong } from "./mesh/reports.js";
import { isMoving, type ShardView, servingAmong, type View, votersOf } from "./mesh/view.js";

export function statusOf(group: ReplicaStatus, members: readonly MemberStatus[], view: View): NodeStatus {
  const plan = view.stage === "joining" ? null : view.plan;
  const views = view.stage === "joining" ? [] : view.shards;
  const shards = views.map(shardStatus);
  const placement: Placement = {
    nodes: members.map(({ id, name, address }) => ({
      id,
      name,
      address,
      zone: plan?.zones[id] ?? "",
      isConnected: view.nodes.has(id),
      isDraining: plan?.draining.includes(id) ?? false,
    })),
    shards,
    moves: views.filter(isMoving).map(moveOf),
  };
  const ofCopies = views
    .flatMap(({ copies }) => copies.filter(({ node }) => node === view.self))
    .flatMap(({ shard, alarms }) => alarms.map((alarm) => `shard ${shard}: ${alarm}`));
  const alarms = [
    ...(view.stage === "formed" ? leaderlessAlarms(shards) : []),
    ...disagreements(view),
    ...group.alarms,
    ...ofCopies,
  ];
  const toleratedFailures = Math.min(...[group, ...shards].map((one) => one.toleratedFailures));
  const backlogs = views.flatMap(({ copies }) => leaderAmong(copies)?.backlog ?? []);
  const backlog = backlogs.length === 0 ? null : totalBacklog(backlogs);
  const ailingVoters = [...(group.ailingVoters ?? []), ...views.flatMap(ailingNodes)].filter(
    ({ id }, index, all) => all.findIndex((first) => first.id === id) === index,
  );
  return {
    ...group,
    alarms,
    toleratedFailures,
    ...(ailingVoters.length > 0 && { ailingVoters }),
    placement,
    ...(backlog && { backlog }),
  };
}

/** The nodes whose copies of this shard ail, according to its leader. */
function ailingNodes({ copies }: ShardView): NonNullable<NodeStatus["ailingVoters"]> {
  const leader = leaderAmong(copies);
  return (leader?.ailingVoters ?? []).flatMap(({ id, ailment }) =>
    leader!.members.filter((member) => member.id === id).map(({ node }) => ({ id: node, ailment })),
  );
}

function leaderlessAlarms(shards: readonly PlacedShard[]): string[] {
  const down = shards.flatMap(({ leader }, shard) => (leader === 0 ? shard : []));
  if (down.length === 0) return [];
  return [
    `these shards have no known leader: ${down.join(", ")}; start the nodes that are down, or check the network`,
  ];
}

function moveOf({ shard, wanted, copies }: ShardView): Placement["moves"][number] {
  const roster = bestInformed(copies)?.members ?? [];
  return {
    shard,
    from: roster.map(({ node }) => node).filter((node) => !wanted.includes(node)),
    to: wanted.filter((node) => !roster.some((member) => member.node === node && member.isVoter)),
  };
}

function shardStatus(shard: ShardView): PlacedShard {
  const source = bestInformed(shard.copies);
  const nodes = votersOf(shard).toSorted((a, b) => a - b);
  const serving = servingAmong(shard, nodes);
  const leader = source?.members.find(({ id }) => id === source.leader)?.node ?? 0;
  const ofLeader = leaderAmong(shard.copies)?.toleratedFailures ?? Number.POSITIVE_INFINITY;
  return {
    leader,
    nodes,
    serving,
    toleratedFailures: Math.max(0, Math.min(ofLeader, serving.length - Math.floor(nodes.length / 2) - 1)),
  };
}

/** A sentence for each option that keeps a cluster from forming or changing because its nodes differ in it. */
export function disagreements(view: View): string[] {
  const { self, nodes } = view;
  const own = nodes.get(self)?.facts;
  if (own === undefined) return [];
  const texts = (["shards", "copies"] as const).flatMap((option) => {
    const [node, other] = [...nodes].find(([, { facts }]) => facts[option] !== own[option]) ?? [];
    if (other === undefined) return [];
    return `the option ${option} is ${own[option]} here, but ${other.facts[option]} on node ${node}: use the same value on all nodes`;
  });
  const sums = new Set<number | null>(Array.from(nodes.values(), ({ facts }) => facts.sum));
  if (view.stage !== "formed" || sums.size < 2 || sums.has(view.plan.catalog.sum)) return texts;
  return [
    ...texts,
    "cannot put the new objects in force, because the nodes differ: run the same program on all of them, with a constant initial",
  ];
}

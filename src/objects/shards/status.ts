// The status of a node with shards, from that of its member of the directory and from its view.
import type { MemberStatus } from "../../library/replica/members/member-status.js";
import type { ReplicaStatus } from "../../library/replica/status.js";
import type { NodeStatus, PlacedShard, Placement } from "../node/node-status.js";
import { bestInformed, type CopyReport, isFormed, isMoving, type NodeId, type View } from "./mesh/view.js";

export function statusOf(directory: ReplicaStatus, members: readonly MemberStatus[], view: View): NodeStatus {
  const { plan, nodes, copies, self } = view;
  const wanted = plan?.wanted ?? [];
  const shards = wanted.map((places, shard) => shardStatus(copies[shard]!, places));
  const placement: Placement = {
    nodes: members.map(({ id, name, address }) => ({
      ...{ id, name, address, zone: plan?.zones[id] ?? "" },
      isConnected: nodes.has(id),
      isDraining: plan?.draining.includes(id) ?? false,
    })),
    shards,
    moves: wanted.flatMap((places, shard) => {
      if (!isMoving(view, shard)) return [];
      const roster = bestInformed(copies[shard]!)!.members;
      const from = roster.map(({ node }) => node).filter((node) => !places.includes(node));
      return { shard, from, to: places.filter((node) => !shards[shard]!.nodes.includes(node)) };
    }),
  };
  const down = isFormed(plan) ? [...shards.keys()].filter((shard) => shards[shard]!.leader === 0) : [];
  const alarms = [
    ...(down.length === 0
      ? []
      : [
          `these shards have no known leader: ${down.join(", ")}; start the nodes that are down, or check the network`,
        ]),
    ...disagreements(view),
    ...directory.alarms,
    ...copies
      .flat()
      .flatMap(({ node, shard, alarms }) =>
        node === self ? alarms.map((alarm) => `shard ${shard}: ${alarm}`) : [],
      ),
  ];
  const toleratedFailures = Math.min(...[directory, ...shards].map((group) => group.toleratedFailures));
  return { ...directory, alarms, toleratedFailures, placement };
}

function shardStatus(copies: readonly CopyReport[], wanted: readonly NodeId[]): PlacedShard {
  const source = bestInformed(copies);
  const nodes = (source?.members.filter(({ isVoter }) => isVoter).map(({ node }) => node) ?? wanted).toSorted(
    (a, b) => a - b,
  );
  const serving = nodes.filter((node) => copies.some((copy) => copy.node === node && copy.isServing));
  const leader = source?.members.find(({ id }) => id === source.leader)?.node ?? 0;
  return {
    leader,
    nodes,
    serving,
    toleratedFailures: Math.max(0, serving.length - Math.floor(nodes.length / 2) - 1),
  };
}

/** A sentence for each option that keeps a cluster from forming or changing because its nodes differ in it. */
export function disagreements({ self, nodes, plan }: View): string[] {
  const own = nodes.get(self)?.facts;
  const texts = (["shards", "copies"] as const).flatMap((option) => {
    const [node, other] = [...nodes].find(([, { facts }]) => facts[option] !== own![option]) ?? [];
    if (other === undefined) return [];
    return `the option ${option} is ${own![option]} here, but ${other.facts[option]} on node ${node}: use the same value on all nodes`;
  });
  const sums = new Set(Array.from(nodes.values(), ({ facts }) => facts.sum));
  if (!isFormed(plan) || sums.size < 2 || sums.has(plan!.catalog.sum!)) return texts;
  return [
    ...texts,
    "cannot put the new objects in force, because the nodes differ: run the same program on all of them, with a constant initial",
  ];
}

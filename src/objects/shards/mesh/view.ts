// What a node knows about its cluster: the plan, and what each connected node says about its copies.
// Rule: the plan says where a shard should be, and only the shard's own roster says where it is (H1).
import { assert } from "../../../base/assert.js";
import { isFormed, type Plan } from "./plan.js";
import { bestInformed, type CopyReport, type NodeFacts, type NodeId, type NodeReport } from "./reports.js";

export interface ConnectedNode extends NodeReport {
  /** Changes whenever a message to or from that node may have been lost. */
  readonly connection: number;
}

/** What is known with or without a plan. */
export interface Surroundings {
  /** 0 until this node has an id. */
  readonly self: NodeId;
  /** Counts the starts of this node. */
  readonly incarnation: number;
  /** Including this one, once it has an id. */
  readonly nodes: ReadonlyMap<NodeId, ConnectedNode>;
  /** Why this node must answer no call, such as after a restore beside its old cluster (G13). */
  readonly refusal?: string | undefined;
}

/** One shard's part of the plan, and its copies on the connected nodes. */
export interface ShardView {
  readonly shard: number;
  readonly founders: readonly NodeId[];
  readonly wanted: readonly NodeId[];
  readonly wantedLeader: NodeId;
  readonly copies: readonly CopyReport[];
}

/** The placement group has made no plan yet, or this node has not learned it. */
export interface JoiningView extends Surroundings {
  readonly stage: "joining";
}

interface WithPlan extends Surroundings {
  /** It may be out of date. */
  readonly plan: Plan;
  /** The plan is not older than this process. Only such a plan can show that the shards are yet to be formed. */
  readonly isPlanConfirmed: boolean;
  /** By number. */
  readonly shards: readonly ShardView[];
}

/** The founders start their copies. Nothing moves, and no call is accepted. */
export interface FormingView extends WithPlan {
  readonly stage: "forming";
}

export interface FormedView extends WithPlan {
  readonly stage: "formed";
}

export type PlannedView = FormingView | FormedView;
/** A node goes through the stages in this order, and never back. */
export type View = JoiningView | PlannedView;

export const NO_VIEW: View = { stage: "joining", self: 0, incarnation: 0, nodes: new Map() };

export function plannedView(surroundings: Surroundings, plan: Plan, isPlanConfirmed: boolean): PlannedView {
  const count = plan.wanted.length;
  assert(
    plan.founders.length === count && plan.leaders.length === count,
    "the plan has one entry for each shard",
  );
  const copies = plan.wanted.map((): CopyReport[] => []);
  // A node with another number of shards may report more.
  for (const node of surroundings.nodes.values())
    for (const copy of node.copies) copies[copy.shard]?.push(copy);
  const shards = plan.wanted.map((wanted, shard) => ({
    shard,
    founders: entryFor(plan.founders, shard),
    wanted,
    wantedLeader: entryFor(plan.leaders, shard),
    copies: entryFor(copies, shard),
  }));
  return { ...surroundings, stage: isFormed(plan) ? "formed" : "forming", plan, isPlanConfirmed, shards };
}

/** From a list that has one entry for each shard. */
export function entryFor<Entry>(byShard: readonly Entry[], shard: number): Entry {
  const entry = byShard[shard];
  assert(entry !== undefined, "there is one entry for each shard");
  return entry;
}

/** Call this only for this node, or for one whose copy is in the view. */
export function connectedNode({ nodes }: Surroundings, id: NodeId): ConnectedNode {
  const node = nodes.get(id);
  assert(node !== undefined, "a view has copies only of connected nodes");
  return node;
}

export function ownFacts(view: Surroundings): NodeFacts {
  return connectedNode(view, view.self).facts;
}

/** The nodes on which the shard has a vote. If no copy is there to say, those on which it is wanted. */
export function votersOf({ wanted, copies }: ShardView): readonly NodeId[] {
  const members = bestInformed(copies)?.members;
  return members?.filter(({ isVoter }) => isVoter).map(({ node }) => node) ?? wanted;
}

/** Those of `nodes` that are connected, and whose copy of the shard serves. */
export function servingAmong({ copies }: ShardView, nodes: readonly NodeId[]): NodeId[] {
  return nodes.filter((node) => copies.some((copy) => copy.node === node && copy.isServing));
}

/** Whether the shard works, or will as soon as it has elected a leader. */
export function hasMajority(shard: ShardView): boolean {
  const voters = votersOf(shard);
  return 2 * servingAmong(shard, voters).length > voters.length;
}

/** Whether the shard's roster is known, and differs from the plan. */
export function isMoving({ wanted, copies }: ShardView): boolean {
  const members = bestInformed(copies)?.members;
  if (members === undefined) return false;
  return (
    members.length !== wanted.length ||
    members.some(({ node, isVoter, goal }) => !isVoter || goal !== "voter" || !wanted.includes(node))
  );
}

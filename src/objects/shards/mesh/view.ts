// What a node knows about its cluster: the directory's plan, and what each connected node says about its copies.
// Rule: the plan says where a shard should be, and only the shard's own roster says where it is.
import type { LeaderLease } from "../../../library/replica/members/leader-settings.js";
import type { MemberStatus } from "../../../library/replica/members/member-status.js";
import type { Identity } from "../../../library/replica/ports.js";
import type { Catalog } from "../../machine/catalog.js";

/** A node's id in the directory. It is never used again, and belongs to one disk. */
export type NodeId = number;

/** The state of the directory, and a stored format. Its arrays of nodes are indexed by shard. */
export interface Plan {
  readonly revision: number;
  /** Random, so that the shards of two clusters never accept each other. */
  readonly token: string;
  readonly copies: number;
  /** The first members, whose replica ids count from 1. */
  readonly founders: readonly (readonly NodeId[])[];
  readonly wanted: readonly (readonly NodeId[])[];
  readonly leaders: readonly NodeId[];
  readonly zones: Readonly<Record<NodeId, string>>;
  readonly draining: readonly NodeId[];
  readonly lease: LeaderLease | null;
  /** The directory's protocol version. A shard with a newer one could not move to a node with an older release. */
  readonly version: number;
  /** Empty until all shards are formed. Before that, nothing moves and no command is accepted. */
  readonly catalog: Catalog;
  /** Set if the founders start from a backup. */
  readonly restored?: { readonly sum: string; readonly catalog: Catalog };
}

export interface ShardMember extends Pick<MemberStatus, "id" | "isVoter" | "goal" | "hasStarted"> {
  readonly node: NodeId;
  readonly replaces: number | undefined;
  readonly priority: number;
  /** Of the folder with which it has started; undefined before that. */
  readonly diskId: string | undefined;
}

/** A query that is blocking a thread. No copy is sent the same one for that object, or it would block too. */
export interface StuckQuery {
  readonly id: string;
  readonly query: string;
}

/** A copy is one node's replica of one shard. */
export interface CopyReport {
  readonly shard: number;
  readonly node: NodeId;
  readonly id: number;
  /** `lost`: the shard has this member, but the node does not have its files. */
  readonly phase: "starting" | "running" | "failed" | "lost";
  /** Null while it takes no messages. */
  readonly identity: Identity | null;
  /** It votes, and its state can be read. */
  readonly isServing: boolean;
  /** A replica id; 0 if it knows none. */
  readonly leader: number;
  readonly ballot: number;
  /** Its roster: empty and 0 until it has joined. */
  readonly members: readonly ShardMember[];
  readonly nextId: number;
  /** Of the catalog in its state. */
  readonly generation: number;
  readonly alarms: readonly string[];
  /** If the copy has failed, it will never return. */
  readonly stuck?: StuckQuery;
}

/** From a node's options and program. */
export interface NodeFacts {
  readonly shards: number;
  readonly copies: number;
  /** Empty if it has none. */
  readonly zone: string;
  /** The checksum of its types of objects. */
  readonly sum: number;
}

export interface NodeReport {
  readonly facts: NodeFacts;
  /** Of the plan that it knows. */
  readonly revision: number;
  readonly copies: readonly CopyReport[];
}

export interface ConnectedNode extends Omit<NodeReport, "copies"> {
  /** Changes whenever a message to or from that node may have been lost. */
  readonly link: number;
}

export interface View {
  readonly self: NodeId;
  readonly incarnation: number;
  /** Null until the directory has made one. It may be out of date. */
  readonly plan: Plan | null;
  /** The plan is not older than this process. Only such a plan can show that the shards are yet to be formed. */
  readonly isPlanConfirmed: boolean;
  /** Including this one. */
  readonly nodes: ReadonlyMap<NodeId, ConnectedNode>;
  /** By shard. */
  readonly copies: readonly (readonly CopyReport[])[];
}

export const NO_VIEW: View = {
  self: 0,
  incarnation: 0,
  plan: null,
  isPlanConfirmed: false,
  nodes: new Map(),
  copies: [],
};

export function isFormed(plan: Plan | null): boolean {
  return plan !== null && plan.catalog.generation > 0;
}

/** A paused node may still say that it leads, with an older ballot. */
export function leaderAmong(copies: readonly CopyReport[] = []): CopyReport | undefined {
  const newest = Math.max(...copies.map(({ leader, ballot }) => (leader === 0 ? 0 : ballot)));
  return copies.find(({ id, leader, ballot }) => id === leader && ballot === newest);
}

/** The leader, or else the copy whose roster is probably the newest. */
export function bestInformed(copies: readonly CopyReport[]): CopyReport | undefined {
  const joined = copies.filter(({ nextId }) => nextId > 0);
  return (
    leaderAmong(copies) ??
    joined.sort(
      (a, b) => b.nextId - a.nextId || a.members.length - b.members.length || b.leader - a.leader,
    )[0]
  );
}

/** Whether the shard's roster is known, and differs from the plan. */
export function isMoving({ plan, copies }: View, shard: number): boolean {
  const [wanted, members] = [plan!.wanted[shard]!, bestInformed(copies[shard]!)?.members];
  if (members === undefined) return false;
  return (
    members.length !== wanted.length ||
    members.some(({ node, isVoter, goal }) => !isVoter || goal !== "voter" || !wanted.includes(node))
  );
}

// What each node tells the others about itself and its copies. The names of the fields are a released format.
import type { Identity, MemberStatus, ReplicaStatus } from "../../../library/for-products/replicas.js";
import type { Backlog } from "../../machine/pending-work.js";

/** A node's id in the placement group. It is never used again, and belongs to one disk. */
export type NodeId = number;

/** An entry of a shard's roster. Its `id` is a replica id of that shard, and differs from that of its node. */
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
  /** Its replica id. */
  readonly id: number;
  /** `lost`: the shard has this member, but the node does not have its files. */
  readonly phase: "starting" | "running" | "failed" | "lost";
  /** Null while it takes no messages. */
  readonly identity: Identity | null;
  /** It votes, and its state can be read. */
  readonly isServing: boolean;
  /** Only from the leader: the figure of its status. Releases before 0.10.0 lack it. */
  readonly toleratedFailures?: number;
  /** Only from the leader: the copies on which that figure does not count, by their replica ids. */
  readonly ailingVoters?: ReplicaStatus["ailingVoters"];
  /** A replica id; 0 if it knows none. */
  readonly leader: number;
  readonly ballot: number;
  /** Its roster: empty and 0 until it has joined. */
  readonly members: readonly ShardMember[];
  readonly nextId: number;
  /** Of the catalog in its state. */
  readonly generation: number;
  readonly alarms: readonly string[];
  /** It is short of disk space, and so may not keep up with its log. */
  readonly isFull?: boolean;
  /** It is so far behind its leader that reads of it would time out. */
  readonly isFarBehind?: true;
  /** The types that have early migrations in its shard, with all their migrations (O10). */
  readonly early?: readonly { readonly type: string; readonly migrations: readonly number[] }[];
  /** Its program lacks some of them, so it cannot lead. Synod 0.6.0 does not say. */
  readonly lacksMigration?: true;
  /** Only from a leader. */
  readonly backlog?: Backlog;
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

/** Of a copy that is not running. */
export function idleReport(shard: number, node: NodeId, id: number, phase: CopyReport["phase"]): CopyReport {
  return {
    shard,
    node,
    id,
    phase,
    identity: null,
    isServing: false,
    leader: 0,
    ballot: 0,
    members: [],
    nextId: 0,
    generation: 0,
    alarms: [],
  };
}

/** A paused node may still say that it leads, with an older ballot. */
export function leaderAmong(copies: readonly CopyReport[]): CopyReport | undefined {
  const newest = Math.max(...copies.map(({ leader, ballot }) => (leader === 0 ? 0 : ballot)));
  return copies.find(({ id, leader, ballot }) => id === leader && ballot === newest);
}

/**
 * The copy whose roster is probably the newest. That is the leader's, unless it has yet to execute the last changes.
 */
export function bestInformed(copies: readonly CopyReport[]): CopyReport | undefined {
  const leader = leaderAmong(copies);
  if (leader !== undefined && copies.every(({ nextId }) => nextId <= leader.nextId)) return leader;
  const joined = copies.filter(({ nextId }) => nextId > 0);
  return joined.sort(
    (a, b) => b.nextId - a.nextId || a.members.length - b.members.length || b.leader - a.leader,
  )[0];
}

/** Those that have lost their vote. A shard needs them until that change is settled, and then drops them (V3). */
export function formerVoters(members: readonly ShardMember[]): ShardMember[] {
  const hasSuccessor = (id: number): boolean =>
    members.some(({ replaces, isVoter }) => replaces === id && isVoter);
  return members.filter(({ id, isVoter, goal }) => !isVoter && (goal === "gone" || hasSuccessor(id)));
}

// What `status()` of a node says.
import type { ReplicaStatus } from "../../library/for-products/replicas.js";
import type { Backlog } from "../machine/pending-work.js";

/** With shards, the fields of a replica describe the placement group, and `alarms` include those of the shards. */
export interface NodeStatus extends ReplicaStatus {
  /** Only with shards: the cluster as this node sees it. */
  readonly placement?: Placement;
  /**
   * The alarms, effects and messages that wait. With shards, it is the sum of what their leaders have reported, every
   * two seconds. It is missing while this node cannot tell.
   */
  readonly backlog?: Backlog;
}

export interface Placement {
  readonly nodes: readonly PlacedNode[];
  /** By number. Empty until this node has joined its cluster. */
  readonly shards: readonly PlacedShard[];
  /** The moves in progress. `from` and `to` are the nodes that lose and gain a copy. */
  readonly moves: readonly {
    readonly shard: number;
    readonly from: readonly number[];
    readonly to: readonly number[];
  }[];
}

export interface PlacedNode {
  readonly id: number;
  readonly name: string;
  readonly address: string;
  /** Empty if it has none. */
  readonly zone: string;
  readonly isConnected: boolean;
  readonly isDraining: boolean;
}

export interface PlacedShard {
  /** The id of the node that leads it; 0 if it is unavailable. */
  readonly leader: number;
  /** The nodes whose copies vote, and those of them that are running. */
  readonly nodes: readonly number[];
  readonly serving: readonly number[];
  /** How many more of them it can lose now and still work. */
  readonly toleratedFailures: number;
}

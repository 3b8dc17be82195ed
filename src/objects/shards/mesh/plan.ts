// The plan: where the copies of each shard should be. It is the state of the placement group, and the names of its
// fields are a released format.
import type { LeaderLease } from "../../../library/for-products/replicas.js";
import type { Catalog } from "../../machine/catalog.js";
import type { NodeId } from "./reports.js";

export interface Plan {
  /** Counts its changes. */
  readonly revision: number;
  /** Random, so that the shards of two clusters never accept each other. */
  readonly token: string;
  /** How many each shard should have. */
  readonly copies: number;
  /** By shard: the nodes of its first copies, whose replica ids count from 1 in this order. It never changes. */
  readonly founders: readonly (readonly NodeId[])[];
  /** By shard: the nodes that should have a copy. */
  readonly wanted: readonly (readonly NodeId[])[];
  /** By shard: the node that should lead it. */
  readonly leaders: readonly NodeId[];
  /** By node; empty for one without a zone. */
  readonly zones: Readonly<Record<NodeId, string>>;
  /** The nodes that give up their copies, and then leave. */
  readonly draining: readonly NodeId[];
  /** The nodes that are not new any more (H12). A plan of release 0.4.0 lacks it. */
  readonly arrived?: readonly NodeId[];
  /** The placement group's own, which the shards adopt. */
  readonly lease: LeaderLease | null;
  /** That group's protocol version. A shard with a newer one could not move to a node with an older release. */
  readonly version: number;
  /** Empty until all shards are formed. Before that, nothing moves and no command is accepted. */
  readonly catalog: Catalog;
  /** Set if the founders start from a backup. */
  readonly restored?: { readonly sum: string; readonly catalog: Catalog };
}

/** Whether every shard has had a leader. */
export function isFormed({ catalog }: Plan): boolean {
  return catalog.generation > 0;
}

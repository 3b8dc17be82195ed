// Everything replicas send each other: protocol messages, the genesis between first replicas, and snapshots.
import type { Message } from "../../paxos/terms/message.js";
import type { ProgramMessage } from "./question-messages.js";
import type { SnapshotMessage } from "./snapshot-messages.js";

/** The genesis of the cluster as this replica computed it (G1). */
export interface GenesisMessage {
  readonly kind: "genesis";
  /** The encoded genesis (`cluster/genesis.ts`). */
  readonly bytes: Uint8Array;
}

/** Traffic of other Paxos groups that share the connection. Only the nodes of a cluster with shards send it. */
export interface BundleMessage {
  readonly kind: "bundle";
  /** A piece of a snapshot, which may take another connection and arrive out of order. */
  readonly isBulk: boolean;
  readonly bytes: Uint8Array;
}

export type PeerMessage = Message | GenesisMessage | BundleMessage | SnapshotMessage | ProgramMessage;

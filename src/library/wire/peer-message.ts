// Everything replicas send each other: protocol messages, the genesis between first replicas, and snapshots.
import type { ReplicaId, Slot } from "../../paxos/terms/ballot.js";
import type { Message } from "../../paxos/terms/message.js";
import type { ProgramMessage } from "./question-messages.js";
import type { SnapshotMessage } from "./snapshot-messages.js";

/** The genesis of the cluster as this replica computed it (G1). */
export interface GenesisMessage {
  readonly kind: "genesis";
  /** The encoded genesis (`cluster/genesis.ts`). */
  readonly bytes: Uint8Array;
}

/** What the sender has chosen so far, in short (G12). */
export interface HistoryMessage {
  readonly kind: "history";
  /** The encoded history (`replica/state/history.ts`); empty if the sender has none yet. */
  readonly bytes: Uint8Array;
  readonly wantsReply: boolean;
  /** A slot by which the receiver's history is known to differ; 0 if there is none. */
  readonly forkedBy: Slot;
  /** The replicas that have the sender's values up to `forkedBy`, if they are a majority of its voters. */
  readonly majority: readonly ReplicaId[];
}

/** Traffic of other Paxos groups that share the connection. Only the nodes of a cluster with shards send it. */
export interface BundleMessage {
  readonly kind: "bundle";
  /** A piece of a snapshot, which may take another connection and arrive out of order. */
  readonly isBulk: boolean;
  readonly bytes: Uint8Array;
}

export type PeerMessage =
  Message | GenesisMessage | HistoryMessage | BundleMessage | SnapshotMessage | ProgramMessage;

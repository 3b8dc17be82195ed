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

export type PeerMessage = Message | GenesisMessage | SnapshotMessage | ProgramMessage;

// Which replica of which cluster this is. A replica that joins a cluster has to find out first.

import type { ClusterConfig } from "../../paxos/cluster/genesis.js";
import type { ReplicaId } from "../../paxos/terms/ballot.js";
import type { Words } from "../faults/sentence.js";
import type { Disk } from "../wal/disk.js";

export interface ReplicaConfig {
  readonly id: ReplicaId;
  readonly cluster: ClusterConfig;
  /** For a replica that joins later: the id that the first members gave the cluster. */
  readonly clusterId?: string | undefined;
  /** For a replica that joins later, unless it is in the data directory. */
  readonly genesis?: Uint8Array | undefined;
  /** The first members need not meet again: discovery has done that (G6). */
  readonly isFormed?: boolean | undefined;
}

/** Finds out the place of a replica that joins a cluster: from its data directory, or else from another member. */
export interface PlaceFinder {
  /** `disk`: the data directory. It is changed only if its replica has never taken part and gets another id. */
  find(disk: Disk): Promise<ReplicaConfig>;
  /** Why it takes a while, as the end of a sentence; null if it does not. */
  explain(): Words | null;
  /** `find` rejects with `Closed`. */
  stop(): void;
}

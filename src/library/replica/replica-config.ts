// Which replica of which cluster this is. A replica that joins a cluster has to find out first.

import type { ClusterConfig } from "../../paxos/cluster/genesis.js";
import type { ReplicaId } from "../../paxos/terms/ballot.js";

export interface ReplicaConfig {
  readonly id: ReplicaId;
  readonly cluster: ClusterConfig;
  /** For a replica that joins later: the id that the first members gave the cluster. */
  readonly clusterId?: string | undefined;
  /** For a replica that joins later, unless it is in the data directory. */
  readonly genesis?: Uint8Array | undefined;
  /** The first members need not meet again: discovery has done that (G6). */
  readonly isFormed?: boolean | undefined;
  /** Its settings do not list the members, so the others have not been told of it by theirs. */
  readonly isUnlisted?: boolean | undefined;
}

// What the parts of this folder need from the replica that they belong to.

import type { ClusterMember } from "../../../paxos/cluster/genesis.js";
import type { Roster } from "../../../paxos/cluster/roster.js";
import type { ReplicaId, Slot } from "../../../paxos/terms/ballot.js";
import type { Membership } from "../../../paxos/terms/membership.js";
import type { QuorumSizes } from "../../../paxos/terms/quorum-sizes.js";
import type { CheckAddress } from "./check-requests.js";
import type { About } from "./requests.js";

/** What this replica was started with. If it joins a cluster, this is known once its data directory is open. */
export interface Settings {
  readonly id: ReplicaId;
  readonly cluster: { readonly members: readonly ClusterMember[] };
  readonly about?: About | undefined;
  /** Default: any address will do. */
  readonly checkAddress?: CheckAddress | undefined;
}

/** What a replica knows about its cluster. */
export interface ClusterView {
  /** After the commands executed here. The same object until it changes. */
  readonly roster: Roster;
  /** Whether `roster` was ever saved. Until then it consists of the first members. */
  readonly isRosterSaved: boolean;
  readonly membership: Membership;
  /** The newest voters. The same object until they change. */
  readonly voters: readonly ReplicaId[];
  /** Whether the voters before them are not needed any more. Known only to the leader. */
  readonly isSettled: boolean;
  readonly chosenUpTo: Slot;
  /** The other replicas that are connected to this one. */
  readonly linked: readonly ReplicaId[];
  /** The slot up to which a replica has told this leader that it has everything. */
  syncedUpTo(replica: ReplicaId): Slot;
  /** The newest protocol version that `replica` knows; 0 if that is unknown. */
  knownVersion(replica: ReplicaId): number;
}

/** Both reject if this replica does not lead, or another change came first. */
export interface LeaderOperations {
  saveRoster(roster: Roster): Promise<void>;
  /** Without `quorums`, their sizes follow from those before. */
  changeMembers(voters: readonly ReplicaId[], quorums?: QuorumSizes): Promise<void>;
}

/** A replica that takes part in the protocol. */
export interface RunningReplica extends ClusterView, LeaderOperations {
  readonly isLeading: boolean;
  /** It serves no clients. */
  readonly isWitness: boolean;
  readonly diskId: string;
  /** From now on, an id is only listened to if it comes from the disk that belongs to it. */
  knowMembers(members: Roster["members"]): void;
}

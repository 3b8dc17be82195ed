// What the engine of a replica is made of, and what it tells its owner.

import type { LeaderOptions } from "../../../paxos/cluster/roster.js";
import type { CoreOptions } from "../../../paxos/state.js";
import type { Wording } from "../../faults/wording.js";
import type { GivenSettings } from "../../wal/identity.js";
import type { WalOptions } from "../../wal/wal-options.js";
import type { OwnerRules } from "../members/goals.js";
import type { About, CheckAddress } from "../members/requests.js";
import type { MembershipPolicy } from "../members/vote-handover.js";
import type { Clock, Network, Tunnel } from "../ports.js";
import type { ReplicaConfig } from "../replica-config.js";
import type { ReplicaSizes } from "../sizes.js";
import type { StartMode } from "../startup/asking.js";
import type { OpenStorage } from "../startup/open-directory.js";
import type { Core } from "./command-path.js";

/** What the server tells its replica. Shards also have a `wording`. */
export interface ServerOptions {
  /** For logs, alarms, refusals and errors. Default: the library's. */
  readonly wording?: Wording | undefined;
  /** Saved in the data directory once the roster has the `peerUrls` of `about`. */
  readonly given?: GivenSettings | undefined;
  /** The roster knows better where this replica is, because it may have been updated while the replica was down. */
  readonly keepsUrl?: boolean | undefined;
  /** Compares the clocks (T1), even if the machine has no use for the time. */
  readonly needsTime?: boolean | undefined;
  /** What the state has, in words, for the operator of a replica that is ousted (G4); null if it is empty. */
  readonly acknowledged?: (() => string | null) | undefined;
}

/** What the placement group of a cluster with shards tells its replica. */
export interface PlacementOptions {
  /** How many there are. New members are told, so that they can check their own option (H13). */
  readonly shards?: number | undefined;
  readonly ownerRules?: OwnerRules | undefined;
  /** Called after the log is replayed, and before any other member is contacted. Throws to refuse the start. */
  readonly checkState?: (() => void) | undefined;
}

/** Sizes and limits that programs cannot set. Shards make their logs smaller; tests and searches change any of them. */
export interface TuningOptions {
  /** Size of a file of the log; 16 MiB. */
  readonly segmentBytes?: number;
  /** Bytes of log that stay when it is compacted, for replicas that were away for a while; four of its files. */
  readonly tailBytes?: number;
  /** Bytes of log that stay at most for the archive, or for a replica if the state is smaller; 1 GiB. */
  readonly mostHeldBytes?: number;
  /** A volatile machine is written to a snapshot after so many bytes of commands, or as many as it has; 32 MiB. */
  readonly snapshotBytes?: number;
  /** As `WalOptions` has it. */
  readonly learnedBytes?: number;
  /** Default: `REPLICA_SIZES`. */
  readonly sizes?: ReplicaSizes | undefined;
  /** The newest protocol version that this program claims to know. Default: `PROTOCOL_VERSION`. */
  readonly knownVersion?: number | undefined;
}

export interface EngineOptions<C, R, Q, A>
  extends ReplicaConfig,
    ServerOptions,
    PlacementOptions,
    TuningOptions {
  /** What the other members are to know about this one, besides what `cluster` says. */
  readonly about?: About | undefined;
  readonly leaderOptions?: LeaderOptions | undefined;
  /** For machines whose commands people edit: notes digests on disk, and compares a replay with them (C2). */
  readonly checksReplay?: boolean | undefined;
  /** Keeps what an archive of the log needs: see `ExecutedLog`. */
  readonly archivesLog?: boolean | undefined;
  /** False if another replica on the same machine reports wrong clocks. Default: true. */
  readonly reportsClocks?: boolean | undefined;
  /** Only with discovery. */
  readonly policy?: MembershipPolicy | undefined;
  /** The roster's protocol version stays at or below this. Call `reconcile` when it rises. Default: no limit. */
  readonly versionLimit?: (() => number) | undefined;
  /** For addresses of new members. Default: any will do. */
  readonly checkAddress?: CheckAddress | undefined;
  /** If this is given, `id` and `cluster` are provisional: the start decides on them. */
  readonly mode?: StartMode | undefined;
  /** Called at the start. */
  readonly openStorage: OpenStorage<C, R, Q, A>;
  readonly network: Network;
  readonly tunnel?: Tunnel | undefined;
  readonly clock: Clock;
  /** Random bytes as hex digits, two for each. */
  readonly randomHex: (bytes: number) => string;
  readonly makeCore: (options: CoreOptions) => Core;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  /** Measures the syncs of the log, as `WalOptions` has it. */
  readonly timeSync?: WalOptions["timeSync"];
}

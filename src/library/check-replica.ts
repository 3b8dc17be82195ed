// The options of a replica, and their check. It loads no replica, which may run in another thread.

import { isIP } from "node:net";
import type { HostPort } from "../base/host-port.js";
import { type ClusterConfig, defaultConfig } from "../paxos/cluster/genesis.js";
import type { LeaderOptions } from "../paxos/cluster/roster.js";
import type { Paxos } from "../paxos/paxos.js";
import type { GivenQuorums } from "../paxos/terms/quorum-sizes.js";
import type { PeerTls } from "../transport/tls/peer-tls.js";
import { type AdminOptions, type CheckedAdmin, checkAdmin } from "./admin/admin-options.js";
import { checkRegistry, type MetricsRegistry } from "./api/fill-registry.js";
import type { StateMachine } from "./machine/machine.js";
import type { BackupPlan } from "./node/backup/plan.js";
import { backupPlanOf } from "./node/backup-options.js";
import { diskTimes } from "./node/directory/disk-times.js";
import type { MachineSource } from "./node/embedded-storage.js";
import { networkCounters } from "./node/network/network-options.js";
import type { SeveralAddresses } from "./node/network/several-addresses.js";
import type { Platform } from "./node/platform.js";
import { type CheckedOptions, checkOptions } from "./node/replica-options.js";
import type { CredentialsProvider } from "./node/s3/credentials-option.js";
import type { ReplicaNetwork } from "./replica/custom/network.js";
import type { ReplicaStorage } from "./replica/custom/storage.js";
import type { PlacementOptions, ServerOptions, TuningOptions } from "./replica/engine/options.js";
import { openingStatus, wholeStatus } from "./replica/engine/phase.js";
import { type LeaderLease, leaderOptionsOf } from "./replica/members/leader-settings.js";
import { listMembers, type MemberStatus } from "./replica/members/member-status.js";
import type { Tunnel } from "./replica/ports.js";
import type { ReplicaConfig } from "./replica/replica-config.js";
import type { RestoreSource } from "./replica/startup/restoring.js";
import type { Logger, ReplicaMeasurements, ReplicaStatus, StateSnapshot } from "./replica/status.js";
import { UNTOUCHED_SPACE } from "./wal/disk-space.js";

/** How replicas with the same options find each other. */
export interface DiscoverOptions {
  /** Where replicas are, as `host:port`. A DNS name can stand for any number of them. */
  readonly hosts: readonly string[];
  /** How many replicas the cluster has. That many form it; later ones join. Raise it when the cluster has grown. */
  readonly size: number;
  /** For a new cluster: the name of the replica that only votes. */
  readonly witness?: string | undefined;
  /** Milliseconds after which a replica that stays away is removed, once a new one has joined. Default: never. */
  readonly replaceAfterMs?: number | undefined;
}

/** Backups that one replica at a time takes for the cluster. */
export interface BackupOptions {
  /** A directory, or `s3://bucket/prefix` with the endpoint and the credentials in the usual `AWS_*` variables. */
  readonly to: string;
  /** Milliseconds between backups, at least 1000. Default: an hour. */
  readonly everyMs?: number | undefined;
  /** How many to keep. Default: 24. */
  readonly keep?: number | undefined;
  /**
   * Also archives the log, every so many milliseconds, so that you can rewind to any moment since the oldest backup. At
   * least 1000; 10,000 suits most. Not with several shards. Default: no archive.
   */
  readonly logEveryMs?: number | undefined;
  /** Public keys of age (`age1...`) for which backups are encrypted. Default: no encryption. */
  readonly recipients?: readonly string[] | undefined;
  /** Gives the keys for `s3://`, in place of the `AWS_*` variables and files. */
  readonly credentials?: CredentialsProvider | undefined;
}

/** The options of `createReplica`. */
export interface ReplicaOptions<Machine> {
  /** This replica's key in `members`. Required, unless there is `join` or `discover`. */
  readonly id?: number | undefined;
  /**
   * The `host:port` of every replica by its id (1 to 65535). The same in every process that starts a new cluster.
   * Required, unless there is `join` or `discover`.
   */
  readonly members?: Readonly<Record<number, string>> | undefined;
  /**
   * Joins a cluster that exists, in place of `id` and `members`: the `host:port` of some of its replicas. They know the
   * id of this replica, because `addMember` was called with its `address` before. They are asked only once; after that,
   * the data directory says who this replica is.
   */
  readonly join?: readonly string[] | undefined;
  /**
   * In place of `id` and `members`: the replicas find each other, form a cluster, admit later ones, and take back one
   * that has lost its data. Needs `secret` or `tls`.
   */
  readonly discover?: DiscoverOptions | undefined;
  /**
   * The `host:port` at which the other replicas reach this one. Only with `join` and `discover`. Default with
   * `discover`: this machine's IP address, and the port of `listen` or of the first host.
   */
  readonly address?: string | undefined;
  /** A name for this replica. Only with `join` and `discover` (default: the host name); otherwise, see `names`. */
  readonly name?: string | undefined;
  /** `host:port` to listen on. Default: this replica's entry in `members`, or its `address`. */
  readonly listen?: string | undefined;
  /** A directory for this replica alone. Created if it does not exist. Required, unless there is `storage`. */
  readonly dataDir?: string | undefined;
  /** Storage of your own, in place of `dataDir`. Only one replica may use it at a time. */
  readonly storage?: ReplicaStorage | undefined;
  /** A network of your own, in place of TCP. The addresses in `members` can be any text that it understands. */
  readonly network?: ReplicaNetwork | undefined;
  /**
   * The state machine, or a function that opens one. The function is called once this replica has locked its data
   * directory. It gets the path of the directory, and a function that reports a problem as a `fault` event.
   */
  readonly machine: MachineSource<Machine>;
  /**
   * The path of a backup, which is a file with the `pieces` of `snapshot()`. Starts a new cluster with its state: give
   * the same file and an empty `dataDir` to every replica. Has no effect on a directory that was restored from the same
   * file. A directory that was started without it counts as empty, as long as no cluster has formed with it.
   *
   * With a database and with `sqliteMachine` it can also be an SQLite file, which is not changed. For `sqliteMachine`,
   * `migrations` says how many of the program's it has already, unless Drizzle, Prisma or Synod has noted that in it.
   *
   * The path can also be `s3://bucket/key`, or a folder or `s3://bucket/prefix/` for the newest backup there. Those two
   * have no effect on any directory that was restored, except to correct the option `shards` before the cluster is
   * formed. An encrypted backup needs `identity`, the path of a file from `age-keygen`. `credentials` is as in
   * `backups`.
   */
  readonly restore?:
    | string
    | {
        readonly path: string;
        readonly migrations?: number | undefined;
        readonly identity?: string | undefined;
        readonly credentials?: CredentialsProvider | undefined;
      }
    | undefined;
  /** Scheduled backups. A failure is a `fault`, and an alarm in `status()`. Default: none. */
  readonly backups?: BackupOptions | undefined;
  /** A name for the cluster: replicas with different tokens refuse each other. Default: `synod`. */
  readonly token?: string | undefined;
  /**
   * For a new cluster: how many replicas must have a command on disk before it counts (`accept`), and how many must
   * agree to a new leader (`prepare`). Together they must be more than there are voters. The same in every process.
   * Default: a majority for both. If one is missing, it is as small as possible.
   */
  readonly quorums?: GivenQuorums | undefined;
  /**
   * For a new cluster: the id of a replica that only votes. It has a log but no state, never leads, and rejects
   * commands and queries. With it, two other replicas survive the failure of any one of the three. The same in every
   * process.
   */
  readonly witness?: number | undefined;
  /**
   * A name for each replica, by id. Names are stored in the data directory, so that a replica started on the wrong
   * directory is detected even if the addresses in `members` have changed.
   */
  readonly names?: Readonly<Record<number, string>> | undefined;
  /** The URLs at which this process serves clients of its own, for the `members()` of every replica. */
  readonly clientUrls?: readonly string[] | undefined;
  /** The URLs at which the other replicas reach this one, also for `members()`. */
  readonly peerUrls?: readonly string[] | undefined;
  /** Milliseconds between heartbeats of an idle leader. Default: 50. */
  readonly heartbeatMs?: number | undefined;
  /** Milliseconds without a leader before an election. At least five times `heartbeatMs`. Default: 500. */
  readonly electionMs?: number | undefined;
  /**
   * Lets the leader answer linearizable reads without asking the others, such as `{ ms: 500 }`. This relies on the
   * clocks, and after a crash the next leader waits for the lease to end. It applies to the whole cluster when a
   * replica starts with another value than last time. Default: no lease.
   */
  readonly leaderLease?: LeaderLease | undefined;
  /** From 0 to 1000: leadership moves to the replica with the highest priority that is fit to lead. Default: 0. */
  readonly priority?: number | undefined;
  /** Milliseconds before `propose` and `read` time out. Default: 5000 plus twice `electionMs`. */
  readonly requestTimeoutMs?: number | undefined;
  /** For example a pino logger. Default: nothing is logged. */
  readonly logger?: Logger | undefined;
  /** A registry of prom-client, such as its `register`, that gets the metrics of this replica. */
  readonly metrics?: MetricsRegistry | undefined;
  /** Serves probes, metrics, backups, a status page and the commands of `synod admin`. Default: no such port. */
  readonly admin?: AdminOptions | undefined;
  /** Encrypts the connections between replicas, which check each other's certificates. Default: plain TCP. */
  readonly tls?: PeerTls | undefined;
  /**
   * In place of `tls`: random text that all replicas share. Their connections are encrypted, and nobody else can
   * connect. Of several, this replica uses the first and accepts all, so that it can be changed without downtime.
   */
  readonly secret?: string | readonly string[] | undefined;
}

export type CreateReplicaOptions<Command, Result, Query, Answer> = ReplicaOptions<
  StateMachine<Command, Result, Query, Answer>
>;

/** The options that Synod's own users of a replica have, and programs do not. */
export interface OwnOptions
  extends OwnProgramOptions,
    OwnServerOptions,
    OwnPlacementGroupOptions,
    TuningOptions {
  /** For the server, which schedules its backups itself. */
  readonly archivesLog?: boolean;
  /** Default: that of Node.js. The searches simulate one, and nodes of objects adapt it. */
  readonly platform?: Platform;
}

/** What `createReplica` and `createNode` set. */
interface OwnProgramOptions {
  /** As `EngineOptions` has it. Not for the placement group, whose commands are Synod's. */
  readonly checksReplay?: boolean;
  /** Waits a while for a predecessor to free the data directory. A server would be refused for its ports anyway. */
  readonly waitsForLock?: boolean;
  /** The predecessor is a replica in another thread of this process, which the program is closing. */
  readonly followsOwnReplica?: boolean;
  /** Only for a replica that shares its event loop with the user's program, and runs on the real clock. */
  readonly reportsBlockedLoop?: boolean;
  /** There can be no other replica, so this one need not listen for a leader before it runs itself. */
  readonly leadsAtOnce?: boolean;
  /** Gets the protocol's core when it is made. The searches look at its state. */
  readonly onCore?: (core: Paxos) => void;
  /** Gets what neither a logger nor a listener gets. Default: it becomes a warning of the process. */
  readonly warn?: (text: string) => void;
}

/** What the server sets. */
interface OwnServerOptions extends ServerOptions {
  /** A member may listen at several addresses, and be reached at several. */
  readonly several?: SeveralAddresses;
  /** The ids in `members` count only in a new cluster. Without data, the replica asks at `join`, if it has any. */
  readonly byName?: { readonly join: readonly string[] } | undefined;
}

/** What the placement group of a cluster with shards sets. */
interface OwnPlacementGroupOptions extends PlacementOptions {
  /** Carries the messages of the shards over this replica's connections. */
  readonly tunnel?: Tunnel;
  /** Its backups hold the shards, not its own state. */
  readonly backing?: {
    readonly snapshot?: () => Promise<StateSnapshot>;
    readonly convert?: (backup: RestoreSource) => RestoreSource;
  };
}

/** All that is needed to start a replica. */
export interface CheckedReplica<Command, Result, Query, Answer> extends CheckedOptions {
  readonly own: OwnOptions;
  /** With `join` and `discover`, this is provisional. */
  readonly cluster: ClusterConfig;
  readonly machine: MachineSource<StateMachine<Command, Result, Query, Answer>>;
  /** Undefined with `secrets`, from which the start makes certificates. */
  readonly tls: PeerTls | undefined;
  readonly leaderOptions: LeaderOptions;
  /** Null: no scheduled backups. */
  readonly backupPlan: BackupPlan | null;
  readonly logger: Logger | undefined;
  readonly metrics: MetricsRegistry | undefined;
  /** The product opens this port, because it serves the product's own status and backups. */
  readonly admin: CheckedAdmin | null;
}

/** Throws a `TypeError` if an option is invalid. Starts nothing, and touches no clock, disk or network. */
export function checkReplica<Command, Result, Query, Answer>(
  own: OwnOptions,
  options: CreateReplicaOptions<Command, Result, Query, Answer>,
): CheckedReplica<Command, Result, Query, Answer> {
  const checked = checkOptions(options);
  const { machine, logger, metrics } = options;
  const tls = sharing(options.tls ?? undefined, checked.discovery?.hosts);
  const leaderOptions = leaderOptionsOf(options);
  const backupPlan = backupPlanOf(options.backups, checked.dataDir);
  if (metrics) checkRegistry(metrics);
  return {
    ...checked,
    own,
    cluster: defaultConfig(checked.token, checked.members, checked.quorum, checked.witness),
    machine,
    tls,
    leaderOptions,
    backupPlan,
    logger: logger ?? undefined,
    metrics,
    admin: checkAdmin(options.admin, metrics),
  };
}

/** What `status()`, `members()` and `measurements()` return. */
export interface Readings {
  readonly status: ReplicaStatus;
  readonly members: readonly MemberStatus[];
  readonly measurements: ReplicaMeasurements;
}

/** The readings of a replica that has only just been started, for those who ask before there is one. */
export function firstReadings({ id, cluster }: ReplicaConfig): Readings {
  const voters = cluster.members.map((member) => member.id);
  const members = listMembers(null, voters, cluster.members);
  const counters = { faults: 0, ...networkCounters() };
  return {
    status: wholeStatus(openingStatus(cluster, UNTOUCHED_SPACE), { id, members, counters }),
    members,
    measurements: { logSyncs: diskTimes().copy(), peers: [] },
  };
}

/** Replicas that are found under a name connect by IP address, which their certificates need not have. */
function sharing(tls: PeerTls | undefined, hosts: readonly HostPort[] = []): PeerTls | undefined {
  const names = hosts.map(({ host }) => host).filter((host) => isIP(host) === 0);
  return tls && { ...tls, sharedHosts: [...(tls.sharedHosts ?? []), ...names] };
}

// etcd's API for one replica, without a transport: the services, and what keeps their part of the state up to date.

import type { Clock } from "../../base/clock.js";
import type { RandomHex } from "../../base/random.js";
import type { ReplicaMeasurements } from "../../library/for-products/replicas.js";
import type { LeaseTimes } from "../kv/expiry/lease-times.js";
import type { Access } from "../kv/requests/authorize.js";
import type { StoreSizes } from "../kv/sizes.js";
import type { LimitName, LimitValues } from "../kv/state/cluster-limits.js";
import type { Watches } from "../kv/watch/watches.js";
import type { AuditEntry } from "./auth/audit.js";
import { FirstCatchUp } from "./auth/first-catch-up.js";
import { Gate } from "./auth/gate.js";
import type { PasswordHasher } from "./auth/passwords.js";
import { simpleTokens, type TokenFormat, Tokens } from "./auth/tokens.js";
import type { BackupStatus } from "./calls/alarms.js";
import { Dispatch } from "./calls/dispatch.js";
import { Headers } from "./calls/header.js";
import { type KvReplica, limitsOf } from "./calls/kv-replica.js";
import { LeaderLoss } from "./calls/leader-loss.js";
import { MESSAGE_OVERHEAD_BYTES } from "./calls/limits.js";
import { type MemberMemory, UNLIMITED_MEMORY } from "./calls/member-memory.js";
import type { MethodPath } from "./calls/rules.js";
import type { StoreDisk } from "./calls/store-status.js";
import { UserCounts } from "./calls/user-counts.js";
import { AlarmBoard } from "./services/alarm-board.js";
import { alarmMethods } from "./services/alarm-service.js";
import { AuthService } from "./services/auth-service.js";
import { ClusterService, type MemberInfo } from "./services/cluster-service.js";
import { ElectionService } from "./services/election-service.js";
import { healthMethods } from "./services/health-service.js";
import { KeyQueue } from "./services/key-queue.js";
import { KvService } from "./services/kv-service.js";
import { leaderMethods } from "./services/leader-service.js";
import { LeaseService } from "./services/lease-service.js";
import { LimitsKeeper, type LimitsPorts } from "./services/limits-keeper.js";
import { limitsMethods } from "./services/limits-service.js";
import { lockMethods } from "./services/lock-service.js";
import { maintenanceMethods } from "./services/maintenance-service.js";
import { migrationMethods } from "./services/migration-service.js";
import { originMethods } from "./services/origin-service.js";
import { quorumsMethods } from "./services/quorums-service.js";
import { SessionKeeper } from "./services/session-keeper.js";
import { sessionMethods } from "./services/session-service.js";
import { type ProposalCounts, StoreCalls } from "./services/store-calls.js";
import { WatchService } from "./services/watch-service.js";
import { WatchStarts } from "./services/watch-starts.js";

/** etcd's defaults. */
const WATCH_PROGRESS_MS = 600_000;
const TOKEN_TTL_MS = 300_000;

/** These never end by themselves, and clients resume them at another member. */
const ENDLESS: readonly MethodPath[] = [
  "/etcdserverpb.Watch/Watch",
  "/v3electionpb.Election/Observe",
  "/grpc.health.v1.Health/Watch",
];
/** These end at once, like a single renewal or a free lock, or maybe never. A member that stops gives them a moment. */
const OPEN_ENDED: readonly MethodPath[] = [
  "/etcdserverpb.Lease/LeaseKeepAlive",
  "/v3lockpb.Lock/Lock",
  "/v3electionpb.Election/Campaign",
];
const OPEN_ENDED_MS = 1000;

export interface AuthOptions {
  /** Of simple tokens. */
  readonly tokenTtlMs?: number;
  /** In place of simple tokens. */
  readonly tokens?: TokenFormat | undefined;
  /** Whether the common name of a client's certificate names a user. */
  readonly hasCertificateUsers?: boolean;
  readonly audit?: ((entry: AuditEntry) => void) | undefined;
}

export interface ApiOptions {
  readonly clock: Clock;
  readonly randomHex: RandomHex;
  readonly passwords: PasswordHasher;
  readonly replica: KvReplica;
  /** Of the replica's disk and network. */
  readonly measurements: () => ReplicaMeasurements;
  /** The watches on the replica's state. */
  readonly watches: Watches;
  /** The users and their rights in that state. */
  readonly access: Access;
  readonly sizes: StoreSizes;
  readonly auth?: AuthOptions;
  readonly leases: LeaseTimes;
  readonly name: string;
  /** Has 16 hex digits. */
  readonly clusterId: string;
  readonly disk: StoreDisk;
  /** Returns what the settings say about the members, for those that have not told it themselves. */
  readonly members: () => readonly MemberInfo[];
  /** Only if this member takes part in scheduled backups. */
  readonly backups?: BackupStatus | undefined;
  readonly electionMs: number;
  /** How often a watch without events reports its progress, if its client asks for that. */
  readonly watchProgressMs?: number;
  readonly maxRequestBytes: number;
  readonly memory?: MemberMemory;
  /** What the flags of this member say about the limits of the whole cluster. */
  readonly limitFlags?: LimitValues;
  readonly onLimitNotice?: LimitsPorts["onNotice"];
  /** An unexpected error has ended a call. The server goes on. */
  readonly onBug: (error: unknown, path: string) => void;
}

export interface EtcdApi {
  readonly options: ApiOptions;
  /** Takes the calls. */
  readonly dispatch: Dispatch;
  /** For the metrics. */
  readonly measured: {
    readonly headers: Headers;
    readonly proposals: ProposalCounts;
    readonly watch: WatchService;
    readonly memory: MemberMemory;
  };
  /** Resolves when `limitFlags` have taken effect, or if that will take long. */
  limitsEntered(): Promise<void>;
  /** Ends the calls that would keep their connections open, and serves the others until all are `disconnected`. */
  close(disconnected: Promise<unknown>): Promise<void>;
}

export function startEtcdApi(options: ApiOptions): EtcdApi {
  const { replica, clock, randomHex, passwords, electionMs, maxRequestBytes, onBug } = options;
  const { memory = UNLIMITED_MEMORY } = options;
  const headers = new Headers(replica, options.clusterId);
  const { access, auth = {}, watches, leases: times } = options;
  const catchUp = new FirstCatchUp(replica, access);
  const starts = new WatchStarts({ replica, watches, catchUp, electionMs });
  const store = new StoreCalls(replica, headers, maxRequestBytes, memory, starts, options);
  const { hasCertificateUsers = false, audit } = auth;
  const format = auth.tokens ?? simpleTokens(access, options.clusterId, auth.tokenTtlMs ?? TOKEN_TTL_MS);
  const tokens = new Tokens(format, access, { wallNow: () => replica.majorityNow() });
  const gate = new Gate({
    catchUp,
    replica,
    access,
    tokens,
    hasCertificateUsers,
    audit,
  });
  const countsFor = (name: LimitName) => new UserCounts(options.access, () => limitsOf(replica).values[name]);
  const watch = new WatchService({
    ofUsers: countsFor("max-watches-per-user"),
    clock,
    randomHex,
    replica,
    access,
    gate,
    watches,
    catchUp,
    starts,
    headers,
    maxResponseBytes: maxRequestBytes + MESSAGE_OVERHEAD_BYTES,
    progressIntervalMs: options.watchProgressMs ?? WATCH_PROGRESS_MS,
  });
  const users = new AuthService({ replica, store, access, tokens, passwords, randomHex });
  const leases = new LeaseService(store, times, electionMs, randomHex);
  const queue = new KeyQueue({ store, watches, access, leases, times });
  const alarms = new AlarmBoard(replica, clock);
  const keeper = new LimitsKeeper({
    replica,
    clock,
    flags: options.limitFlags ?? {},
    onBug: (error) => onBug(error, "keeping the limits"),
    onNotice: options.onLimitNotice ?? (() => {}),
  });
  const methods = [
    ...new KvService(store, options.disk, keeper).methods(),
    ...watch.methods(),
    ...users.methods(),
    ...sessionMethods(replica, randomHex),
    ...quorumsMethods(replica),
    ...leaderMethods(replica, (id) => headers.memberId(id)),
    ...limitsMethods(replica, store, keeper),
    ...originMethods(replica),
    ...migrationMethods(replica, store, keeper),
    ...leases.methods(),
    ...lockMethods(store, queue),
    ...new ElectionService(store, queue, watches).methods(),
    ...maintenanceMethods(replica, store, options.disk, headers, options.clusterId, options.backups),
    ...alarmMethods(replica, headers, alarms, keeper, clock),
    ...new ClusterService(replica, headers, options.members).methods(),
  ];
  const services = new Set(methods.map(({ path }) => path.split("/")[1]!));
  const dispatch = new Dispatch([...methods, ...healthMethods(replica, services, clock)], {
    clock,
    gate,
    ofUsers: countsFor("max-requests-per-user"),
    refusalWithoutLeader: (isStream) => leaderLoss.refusal(isStream),
    isLearner: () => replica.isLearner,
    onBug,
  });
  access.onChange((concerned) => dispatch.rightsChanged(concerned));
  const sessions = new SessionKeeper(replica, clock, (error) => onBug(error, "closing sessions"));
  const leaderLoss = new LeaderLoss(replica, clock, electionMs, (failure) => dispatch.leaderLost(failure));
  return {
    options,
    dispatch,
    measured: { headers, proposals: store.proposals, watch, memory },
    limitsEntered: () => keeper.started(),
    close: async (disconnected) => {
      dispatch.close(ENDLESS);
      const timer = clock.at(clock.now() + OPEN_ENDED_MS, () => dispatch.close(OPEN_ENDED));
      await disconnected;
      clock.cancel(timer);
      for (const part of [sessions, alarms, keeper, leaderLoss, catchUp, users]) part.stop();
      dispatch.close();
    },
  };
}

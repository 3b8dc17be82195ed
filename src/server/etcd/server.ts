// Serves etcd's API for one replica: the services, and the client port for gRPC and HTTP/1.1.

import type { Socket } from "node:net";
import type { LeaseTimes } from "../kv/expiry/lease-times.js";
import type { Access } from "../kv/requests/authorize.js";
import type { LimitName, LimitValues } from "../kv/state/cluster-limits.js";
import type { Watches } from "../kv/watch/watches.js";
import type { AuditEntry } from "./auth/audit.js";
import { Gate } from "./auth/gate.js";
import { simpleTokens, type TokenFormat, Tokens } from "./auth/tokens.js";
import type { BackupStatus } from "./calls/alarms.js";
import { Dispatch } from "./calls/dispatch.js";
import { Headers } from "./calls/header.js";
import type { KvReplica } from "./calls/kv-replica.js";
import { LeaderLoss } from "./calls/leader-loss.js";
import { DEFAULT_LIMITS, type Limits, MESSAGE_OVERHEAD_BYTES } from "./calls/limits.js";
import { type MemberMemory, UNLIMITED_MEMORY } from "./calls/member-memory.js";
import { SharedBudget } from "./calls/shared-budget.js";
import type { StoreDisk } from "./calls/store-status.js";
import { UserCounts } from "./calls/user-counts.js";
import type { ClientTls } from "./listener/client-tls.js";
import { Gateway } from "./listener/gateway.js";
import { GrpcTransport } from "./listener/grpc-transport.js";
import { HttpFace } from "./listener/http.js";
import { ClientPort, type ListenAddress } from "./listener/port.js";
import { NO_ROUTES, Routes } from "./listener/routes.js";
import { type CertificateExpiry, Metrics } from "./metrics/metrics.js";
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
import { quorumsMethods } from "./services/quorums-service.js";
import { SessionKeeper } from "./services/session-keeper.js";
import { sessionMethods } from "./services/session-service.js";
import { StoreCalls } from "./services/store-calls.js";
import { WatchService } from "./services/watch-service.js";

export type { KvReplica } from "./calls/kv-replica.js";
export type { ListenAddress } from "./listener/port.js";
export type { MemberInfo } from "./services/cluster-service.js";

/** etcd's defaults. */
const WATCH_PROGRESS_MS = 600_000;
const TOKEN_TTL_MS = 300_000;
const BCRYPT_COST = 10;

export interface AuthOptions {
  readonly bcryptCost?: number;
  /** Of simple tokens. */
  readonly tokenTtlMs?: number;
  /** In place of simple tokens. */
  readonly tokens?: TokenFormat | undefined;
  /** Whether the common name of a client's certificate names a user. */
  readonly hasCertificateUsers?: boolean;
  readonly audit?: ((entry: AuditEntry) => void) | undefined;
}

export interface EtcdServerOptions {
  readonly replica: KvReplica;
  /** The watches on the replica's state. */
  readonly watches: Watches;
  /** The users and their rights in that state. */
  readonly access: Access;
  readonly auth?: AuthOptions;
  readonly leases: LeaseTimes;
  readonly name: string;
  /** Has 16 hex digits. */
  readonly clusterId: string;
  readonly disk: StoreDisk;
  /** Returns what the settings say about the members, for those that have not told it themselves. */
  readonly members: () => readonly MemberInfo[];
  /** Port 0 stands for any free port. */
  readonly listenClientUrls: readonly ListenAddress[];
  /** Addresses that serve everything but gRPC. If there are any, the client URLs serve only gRPC, as in etcd. */
  readonly listenHttpUrls?: readonly ListenAddress[];
  /** Additional addresses that serve only health checks, version and metrics. */
  readonly listenMetricsUrls?: readonly ListenAddress[];
  /** Calls that take longer end with "request timed out". etcd's limit is 5 s plus twice the election timeout. */
  readonly requestTimeoutMs?: number;
  /** Whether the API can also be called with JSON over plain HTTP, which is the default. */
  readonly hasGateway?: boolean;
  /** Required for https URLs. */
  readonly tls?: ClientTls | undefined;
  /** For the metrics. */
  readonly certificates?: () => readonly CertificateExpiry[];
  /** Only if this member takes part in scheduled backups. */
  readonly backups?: BackupStatus | undefined;
  readonly electionMs?: number;
  /** How often a watch without events reports its progress, if its client asks for that. */
  readonly watchProgressMs?: number;
  readonly limits?: Partial<Limits>;
  readonly memory?: MemberMemory;
  /** What the flags of this member say about the limits of the whole cluster. */
  readonly limitFlags?: LimitValues;
  readonly onLimitNotice?: LimitsPorts["onNotice"];
  /** The part of `limits.http2` for which etcd has flags. */
  readonly pings?: Pick<Limits["http2"], "minPingIntervalMs" | "pingIntervalMs" | "pingTimeoutMs">;
  /** An unexpected error has ended a call. The server goes on. */
  readonly onBug?: (error: unknown, path: string) => void;
  /** A client was refused for the given reason. This may happen again and again. */
  readonly onRefused?: (text: string) => void;
}

export interface EtcdServer {
  /** `HOST:PORT` for each URL. */
  readonly addresses: readonly string[];
  /** Serves a connection as if it had come to a client URL without TLS. */
  accept(socket: Socket): void;
  /** Resolves when `limitFlags` have taken effect, or cannot do so soon. */
  limitsEntered(): Promise<void>;
  /** Refuses new calls, lets the others finish within the drain time, and closes every connection. */
  close(): Promise<void>;
}

/** Rejects with `ListenError`, and listens nowhere, if one of the addresses cannot be used. */
export async function startEtcdServer(options: EtcdServerOptions): Promise<EtcdServer> {
  const { replica, electionMs = 500, memory = UNLIMITED_MEMORY } = options;
  const { requestTimeoutMs = 5_000 + 2 * electionMs } = options;
  const limits = limitsOf(options);
  const headers = new Headers(replica, options.clusterId);
  const store = new StoreCalls(replica, headers, limits.maxRequestBytes, memory);
  const budget = new SharedBudget(limits);
  const { access, auth = {} } = options;
  const { bcryptCost = BCRYPT_COST, hasCertificateUsers = false, audit } = auth;
  const tokens = auth.tokens ?? simpleTokens(access, options.clusterId, auth.tokenTtlMs ?? TOKEN_TTL_MS);
  const gate = new Gate({ replica, access, tokens: new Tokens(tokens, access), hasCertificateUsers, audit });
  const countsFor = (name: LimitName) => new UserCounts(options.access, () => replica.limits().values[name]);
  const watch = new WatchService({
    ofUsers: countsFor("max-watches-per-user"),
    replica,
    access,
    gate,
    watches: options.watches,
    headers,
    maxResponseBytes: limits.maxRequestBytes + MESSAGE_OVERHEAD_BYTES,
    progressIntervalMs: options.watchProgressMs ?? WATCH_PROGRESS_MS,
  });
  const { watches, leases: times } = options;
  const leases = new LeaseService(store, times, electionMs);
  const queue = new KeyQueue({ store, watches, leases, times });
  const alarms = new AlarmBoard(replica);
  const keeper = new LimitsKeeper({
    replica,
    flags: options.limitFlags ?? {},
    onBug: (error) => options.onBug?.(error, "keeping the limits"),
    onNotice: options.onLimitNotice ?? (() => {}),
  });
  const methods = [
    ...new KvService(store, options.disk, keeper).methods(),
    ...watch.methods(),
    ...new AuthService({ replica, store, access, tokens, bcryptCost }).methods(),
    ...sessionMethods(replica),
    ...quorumsMethods(replica),
    ...leaderMethods(replica, (id) => headers.memberId(id)),
    ...limitsMethods(replica, store, keeper),
    ...migrationMethods(replica, store),
    ...leases.methods(),
    ...lockMethods(store, queue),
    ...new ElectionService(store, queue, watches).methods(),
    ...maintenanceMethods(replica, store, options.disk, headers, options.clusterId, options.backups),
    ...alarmMethods(replica, headers, alarms, keeper),
    ...new ClusterService(replica, headers, options.members).methods(),
  ];
  const services = new Set(methods.map(({ path }) => path.split("/")[1]!));
  const dispatch = new Dispatch([...methods, ...healthMethods(replica, services)], {
    gate,
    ofUsers: countsFor("max-requests-per-user"),
    refusalWithoutLeader: (isStream) => leaderLoss.refusal(isStream),
    isLearner: () => replica.isLearner,
    onBug: options.onBug ?? (() => {}),
  });
  // Not within the command, because ending a call calls the replica.
  access.onChange(() => queueMicrotask(() => dispatch.rightsChanged()));
  const sessions = new SessionKeeper(replica, (error) => options.onBug?.(error, "closing sessions"));
  const leaderLoss = new LeaderLoss(replica, electionMs, (failure) => dispatch.leaderLost(failure));
  const routes = new Routes({ replica, requestTimeoutMs, metrics: () => metrics.text() });
  const shared = { dispatch, budget, routes, limits, requestTimeoutMs };
  const gateway =
    options.hasGateway === false
      ? null
      : new Gateway({
          ...{ dispatch, budget, requestTimeoutMs, arrivalTimeoutMs: limits.arrivalTimeoutMs },
          maxMessageBytes: limits.maxRequestBytes + MESSAGE_OVERHEAD_BYTES,
        });
  const besideGrpc = options.listenHttpUrls?.length
    ? { routes: NO_ROUTES, gateway: null }
    : { routes, gateway };
  const grpc = new GrpcTransport({ ...shared, ...besideGrpc, served: dispatch.methods });
  const httpOnly = new GrpcTransport({ ...shared, served: new Map(), gateway });
  const metricsOnly = new GrpcTransport({ ...shared, served: new Map(), gateway: null });
  const clientHttp = new HttpFace(besideGrpc.routes, besideGrpc.gateway, limits);
  const http = new HttpFace(routes, gateway, limits);
  const metricsHttp = new HttpFace(routes, null, limits);
  const { onRefused = () => {} } = options;
  const portOf = (http2: GrpcTransport, http1: HttpFace, tls: ClientTls | undefined): ClientPort =>
    new ClientPort(
      { onHttp2: (socket) => http2.accept(socket), onHttp1: (socket) => http1.accept(socket), onRefused },
      limits,
      tls,
    );
  const port = portOf(grpc, clientHttp, options.tls);
  const httpPort = portOf(httpOnly, http, options.tls);
  const metricsPort = portOf(
    metricsOnly,
    metricsHttp,
    options.tls && { ...options.tls, asksForCertificate: false },
  );
  const ports = [port, httpPort, metricsPort];
  const { name } = options;
  const sources = {
    name,
    headers,
    replica,
    dispatch,
    budget,
    memory,
    proposals: store.proposals,
    watch,
    port: port.counts,
    disk: options.disk,
    leases: times,
    certificates: options.certificates ?? (() => []),
    backups: options.backups,
  };
  const metrics = new Metrics(sources);
  const close = async (): Promise<void> => {
    for (const one of ports) one.stopAccepting();
    sessions.stop();
    alarms.stop();
    keeper.stop();
    leaderLoss.stop();
    dispatch.close();
    for (const one of [grpc, httpOnly, metricsOnly, clientHttp, http, metricsHttp]) one.close();
    metrics.close();
    await Promise.all(ports.map((one) => one.closed(limits.drainMs)));
  };
  const addresses: string[] = [];
  try {
    for (const url of options.listenClientUrls) addresses.push(await port.listen(url));
    for (const url of options.listenHttpUrls ?? []) await httpPort.listen(url);
    for (const url of options.listenMetricsUrls ?? []) await metricsPort.listen(url);
  } catch (error) {
    await close();
    throw error;
  }
  let closing: Promise<void> | undefined;
  return {
    addresses,
    accept: (socket) => port.accept(socket, null),
    limitsEntered: () => keeper.started(),
    close: () => {
      closing ??= close();
      return closing;
    },
  };
}

function limitsOf(options: EtcdServerOptions): Limits {
  const limits = { ...DEFAULT_LIMITS, ...options.limits };
  return { ...limits, http2: { ...limits.http2, ...options.pings } };
}

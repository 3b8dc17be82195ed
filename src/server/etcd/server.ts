// Serves etcd's API on sockets: the client port for gRPC and HTTP/1.1, and the metrics.
import type { Socket } from "node:net";
import type { CertificateExpiry } from "../../transport/tls/certificate-metrics.js";
import type { ClientTls } from "../../transport/tls/tls-listener.js";
import type { EtcdApi } from "./api.js";
import { DEFAULT_LIMITS, type Limits, MESSAGE_OVERHEAD_BYTES } from "./calls/limits.js";
import { SharedBudget } from "./calls/shared-budget.js";
import { Gateway } from "./listener/gateway.js";
import { GrpcTransport } from "./listener/grpc-transport.js";
import { HttpFace } from "./listener/http.js";
import { ClientPort, type ListenAddress } from "./listener/port.js";
import { NO_ROUTES, Routes } from "./listener/routes.js";
import { Metrics } from "./metrics/metrics.js";

export type { ListenAddress } from "./listener/port.js";

export interface ServerOptions {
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
  readonly limits?: Partial<Omit<Limits, "maxRequestBytes">>;
  /** The part of `limits.http2` for which etcd has flags. */
  readonly pings?: Pick<Limits["http2"], "minPingIntervalMs" | "pingIntervalMs" | "pingTimeoutMs">;
  /** A client was refused for the given reason. This may happen again and again. */
  readonly onRefused?: (text: string) => void;
}

export interface EtcdServer {
  /** `HOST:PORT` for each URL. */
  readonly addresses: readonly string[];
  /** Serves a connection as if it had come to a client URL without TLS. */
  accept(socket: Socket): void;
  /** Sends clients elsewhere, lets their calls finish within the drain time, and closes every connection. */
  close(): Promise<void>;
}

/** Closes the API when it is closed. Rejects with `ListenError`, and listens nowhere, if an address cannot be used. */
export async function startEtcdServer(api: EtcdApi, options: ServerOptions): Promise<EtcdServer> {
  const { dispatch } = api;
  const { replica, name, disk, leases, backups, electionMs, maxRequestBytes } = api.options;
  const { requestTimeoutMs = 5_000 + 2 * electionMs, certificates = () => [] } = options;
  const given = { ...DEFAULT_LIMITS, ...options.limits, maxRequestBytes };
  const limits = { ...given, http2: { ...given.http2, ...options.pings } };
  const budget = new SharedBudget(limits);
  const routes = new Routes({ replica, requestTimeoutMs, metrics: () => metrics.text() });
  const shared = { dispatch, budget, routes, limits, requestTimeoutMs };
  const gateway =
    options.hasGateway === false
      ? null
      : new Gateway({
          dispatch,
          budget,
          requestTimeoutMs,
          arrivalTimeoutMs: limits.arrivalTimeoutMs,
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
      {
        onHttp2: (socket) => http2.accept(socket),
        onHttp1: (socket) => http1.accept(socket),
        idleConnections: () => [...http2.idleConnections(), ...http1.idleConnections()],
        onRefused,
      },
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
  const metrics = new Metrics({
    ...api.measured,
    name,
    replica,
    measurements: () => api.options.measurements(),
    dispatch,
    budget,
    port: port.counts,
    disk,
    leases,
    certificates,
    backups,
  });
  const close = async (): Promise<void> => {
    for (const one of ports) one.stopAccepting();
    for (const one of [grpc, httpOnly, metricsOnly, clientHttp, http, metricsHttp]) one.close();
    await api.close(Promise.all(ports.map((one) => one.closed(limits.drainMs))));
    metrics.close();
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
    close: () => {
      closing ??= close();
      return closing;
    },
  };
}

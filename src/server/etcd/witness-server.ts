// The port of a witness, which serves no clients: health checks and metrics at --listen-metrics-urls, over HTTP/1.1.
import { Registry } from "prom-client";
import { type ReplicaStatus, STATUS_GAUGES } from "../../library/for-products/replicas.js";
import { addCertificateMetrics } from "../../transport/tls/certificate-metrics.js";
import { WAITS_TO_VOTE } from "./calls/alarms.js";
import { DEFAULT_LIMITS } from "./calls/limits.js";
import { HttpFace } from "./listener/http.js";
import { ClientPort } from "./listener/port.js";
import { JSON_TYPE, type Reply, TEXT_TYPE, unhealthy } from "./listener/probes.js";
import { targetOf } from "./listener/target.js";
import { addProcessMetrics } from "./metrics/process-metrics.js";
import { ScrapedMetrics } from "./metrics/scraped-metrics.js";
import type { EtcdServer, ServerOptions } from "./server.js";

export interface Witness {
  status(): ReplicaStatus;
  readonly isLearner: boolean;
  readonly unreadyReason: string | null;
}

type Options = Pick<ServerOptions, "listenMetricsUrls" | "tls" | "certificates" | "onRefused">;

/** Rejects with `ListenError`, and listens nowhere, if an address cannot be used. */
export async function startWitnessServer(
  witness: Witness,
  options: Options,
): Promise<Omit<EtcdServer, "accept">> {
  const { listenMetricsUrls = [], tls, certificates = () => [], onRefused = () => {} } = options;
  const registry = new Registry();
  const metrics = new ScrapedMetrics(registry);
  addProcessMetrics(registry);
  addCertificateMetrics(registry, certificates);
  metrics.gauge("etcd_server_has_leader", "1 when a leader is known.", () =>
    Number(witness.status().leader !== 0),
  );
  for (const { name, help, read } of STATUS_GAUGES) metrics.gauge(name, help, () => read(witness.status()));

  const routes = { reply: (_method: string, url: string) => replyTo(url, witness, registry) };
  const http = new HttpFace(routes, null, DEFAULT_LIMITS);
  const port = new ClientPort(
    {
      onHttp2: (socket) => socket.destroy(),
      onHttp1: (socket) => http.accept(socket),
      idleConnections: () => http.idleConnections(),
      onRefused,
    },
    DEFAULT_LIMITS,
    tls && { ...tls, asksForCertificate: false, protocols: ["http/1.1"] },
  );
  const close = async (): Promise<void> => {
    port.stopAccepting();
    http.close();
    await port.closed(DEFAULT_LIMITS.drainMs);
  };
  const addresses: string[] = [];
  try {
    for (const url of listenMetricsUrls) addresses.push(await port.listen(url));
  } catch (error) {
    await close();
    throw error;
  }
  return { addresses, close };
}

async function replyTo(url: string, witness: Witness, registry: Registry): Promise<Reply> {
  const text = (status: number, line: string): Reply => ({
    status,
    contentType: TEXT_TYPE,
    body: `${line}\n`,
  });
  const problem = problemOf(witness);
  switch (targetOf(url)?.path) {
    case "/livez":
      return text(200, "ok");
    case "/readyz":
      return problem === null ? text(200, "ok") : text(503, problem);
    case "/health":
      return problem === null
        ? { status: 200, contentType: JSON_TYPE, body: '{"health":"true"}' }
        : unhealthy(problem);
    case "/metrics":
      return { status: 200, contentType: registry.contentType, body: await registry.metrics() };
    default:
      return text(404, "404 page not found");
  }
}

/** Why its vote does not count now, or null. */
function problemOf(witness: Witness): string | null {
  const { leader, isOutOfSpace, waitsToVote } = witness.status();
  if (isOutOfSpace) return "ALARM NOSPACE";
  if (leader === 0) return "RAFT NO LEADER";
  if (witness.isLearner) return "this member has no vote yet";
  return waitsToVote ? WAITS_TO_VOTE : witness.unreadyReason;
}

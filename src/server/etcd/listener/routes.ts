// Requests on the client port that are not gRPC, over HTTP/1.1 or HTTP/2: health, /version and /metrics, as in etcd.
import type { KvReplica } from "../calls/kv-replica.js";
import { API_CLUSTER_VERSION, API_VERSION, packageVersion } from "../calls/version.js";
import { JSON_TYPE, Probes, type Reply, TEXT_TYPE } from "./probes.js";
import { type Target, targetOf } from "./target.js";

export interface RoutesOptions {
  readonly replica: KvReplica;
  readonly requestTimeoutMs: number;
  /** Returns the metrics in Prometheus' text format. */
  metrics(): Promise<{ readonly text: string; readonly contentType: string }>;
}

/** HEAD is answered like GET, without the body. */
const METHODS = ["GET", "HEAD"];

export class Routes {
  readonly #options: RoutesOptions;
  readonly #probes: Probes;

  constructor(options: RoutesOptions) {
    this.#options = options;
    this.#probes = new Probes(options.replica, options.requestTimeoutMs);
  }

  async reply(method: string, url: string): Promise<Reply> {
    // HAProxy's default health check. Without CORS headers, the answer allows web pages nothing.
    if (method === "OPTIONS") return { status: 200, contentType: TEXT_TYPE, body: "" };
    const target = targetOf(url);
    if (target === null)
      return { status: 400, contentType: TEXT_TYPE, body: "400 Bad Request: malformed URL\n" };
    if (target.redirect !== null)
      return { status: 307, contentType: TEXT_TYPE, body: "", location: target.redirect };
    const handler = this.#handlerOf(target);
    if (handler === null) return { status: 404, contentType: TEXT_TYPE, body: "404 page not found\n" };
    if (METHODS.includes(method)) return handler();
    return { status: 405, contentType: TEXT_TYPE, body: "Method Not Allowed\n" };
  }

  #handlerOf(at: Target): (() => Promise<Reply>) | null {
    switch (at.path) {
      case "/version":
        return async () => version();
      case "/metrics":
        return async () => {
          const { text, contentType } = await this.#options.metrics();
          return { status: 200, contentType, body: text };
        };
      default:
        return this.#probes.handlerOf(at);
    }
  }
}

/** For the client URLs, if others are set for HTTP. */
export const NO_ROUTES: Pick<Routes, "reply"> = {
  reply: async () => ({
    status: 404,
    contentType: TEXT_TYPE,
    body: "this port serves only gRPC; use one of --listen-client-http-urls\n",
  }),
};

/** Response headers, with names in lower case. */
export function fieldsOf({ status, contentType, body, location }: Reply): Record<string, string> {
  return {
    "content-type": contentType,
    "content-length": String(Buffer.byteLength(body)),
    ...(status === 405 ? { allow: METHODS.join(", ") } : {}),
    ...(location === undefined ? {} : { location }),
  };
}

function version(): Reply {
  const versions = {
    etcdserver: API_VERSION,
    etcdcluster: API_CLUSTER_VERSION,
    storage: API_CLUSTER_VERSION,
    synod: packageVersion(),
  };
  return { status: 200, contentType: JSON_TYPE, body: JSON.stringify(versions) };
}

// Requests on the client port that are not gRPC, over HTTP/1.1 or HTTP/2: health, /version and /metrics, as in etcd.
import type { KvReplica } from "../calls/kv-replica.js";
import { API_CLUSTER_VERSION, API_VERSION, packageVersion } from "../calls/version.js";
import { JSON_TYPE, Probes, type Reply, TEXT_TYPE } from "./probes.js";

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

  async reply(method: string, path: string): Promise<Reply> {
    const url = `http://localhost${path}`;
    const handler = URL.canParse(url) ? this.#handlerOf(new URL(url)) : null;
    if (handler === null) return { status: 404, contentType: TEXT_TYPE, body: "404 page not found\n" };
    if (METHODS.includes(method)) return handler();
    return { status: 405, contentType: TEXT_TYPE, body: "Method Not Allowed\n" };
  }

  #handlerOf(at: URL): (() => Promise<Reply>) | null {
    switch (at.pathname) {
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

/** Response headers, with names in lower case. */
export function fieldsOf({ status, contentType, body }: Reply): Record<string, string> {
  return {
    "content-type": contentType,
    "content-length": String(Buffer.byteLength(body)),
    ...(status === 405 ? { allow: METHODS.join(", ") } : {}),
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

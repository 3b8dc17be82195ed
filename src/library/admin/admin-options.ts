// The option `admin`, and its check.
import type { HostPort } from "../../base/host-port.js";
import { checkKnown } from "../../base/known-options.js";
import { TextRegistry } from "../../base/metrics-text.js";
import type { MetricsRegistry } from "../api/fill-registry.js";
import { checkToken } from "../node/network/tokens.js";
import { parseAddress } from "../node/option-values.js";

/** A port for probes, metrics, the status page and `synod admin`. */
export interface AdminOptions {
  /** `host:port`, such as `127.0.0.1:9100`. Each replica needs its own. */
  readonly address: string;
  /** Random text of at least 16 characters. Whoever has it can download all data, and remove members. Required. */
  readonly authToken: string | undefined;
  /** A certificate and its key, each as PEM or as the path of a PEM file. Default: plain HTTP. */
  readonly tls?: { readonly cert: string | Uint8Array; readonly key: string | Uint8Array } | undefined;
}

export interface CheckedAdmin extends HostPort, Pick<AdminOptions, "tls"> {
  readonly authToken: string;
}

/** A registry that can also write its metrics, as that of prom-client does. */
interface ServedRegistry extends MetricsRegistry {
  readonly contentType?: string;
  metrics(): Promise<string>;
}

export interface MetricsText {
  readonly type: string;
  readonly body: string;
}

/** Throws a `TypeError` that names an invalid option. */
export function checkAdmin(
  admin: AdminOptions | undefined,
  metrics: MetricsRegistry | undefined,
): CheckedAdmin | null {
  if (admin === undefined || admin === null) return null;
  checkKnown("admin", admin, ["address", "authToken", "tls"]);
  const { authToken, tls } = admin;
  const { host, port } = parseAddress(admin.address, "admin.address");
  if (port === 0) throw new TypeError("admin.address needs a fixed port, so that probes can find it");
  checkToken("admin", authToken);
  if (tls !== undefined) checkKnown("admin.tls", tls, ["cert", "key"]);
  if (tls !== undefined && (!tls.cert || !tls.key)) throw new TypeError("admin.tls needs both cert and key");
  if (metrics && typeof (metrics as ServedRegistry).metrics !== "function")
    throw new TypeError(
      "admin serves the option metrics, which must be a registry of prom-client with its method metrics",
    );
  return { host, port, authToken, tls };
}

/** The admin port needs a registry, so this adds one to options that have none. */
export function withRegistry<Options extends { readonly admin?: unknown; readonly metrics?: unknown }>(
  options: Options,
): Options {
  return options?.admin && !options.metrics ? { ...options, metrics: new TextRegistry() } : options;
}

/** For the option `metrics` of a replica with an admin port. */
export async function scrape(metrics: MetricsRegistry | undefined): Promise<MetricsText> {
  const registry = metrics as ServedRegistry;
  return {
    type: registry.contentType ?? "text/plain; version=0.0.4; charset=utf-8",
    body: await registry.metrics(),
  };
}

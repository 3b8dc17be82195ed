// The port for probes and metrics, and the HTTP server behind any port of a replica.
import { once } from "node:events";
import { createServer, type RequestListener, type Server } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { messageOf } from "../../base/thrown.js";
import type { Administered } from "../../library/admin/administered.js";
import { answerRoute, refuse } from "../../library/admin/routes.js";
import { HttpConnections } from "../../library/node/network/http-connections.js";
import type { Credentials } from "../../transport/tls/credentials.js";
import { CommandFailed } from "../failures.js";
import { type HostUrl, listenHost } from "./urls.js";

/** Load balancers keep an idle connection for a minute. If we closed it first, a request could be lost on it. */
const KEEP_ALIVE_MS = 75_000;
const MOST_MONITORS = 100;

/** The port stays open until the process exits. */
export async function listenForMonitors(
  administered: Administered,
  url: HostUrl,
  credentials: Credentials | undefined,
): Promise<void> {
  const onRequest: RequestListener = (request, response) => {
    if (!answerRoute(administered, "monitor", request, response))
      refuse(response, 404, "this port serves /livez, /readyz, /status and /metrics");
  };
  const server = serverOf(url.isSecure ? credentials : undefined);
  new HttpConnections(server, onRequest, () => MOST_MONITORS);
  await once(server.listen(url.port, listenHost(url)), "listening").catch((error: unknown) => {
    throw new CommandFailed(
      `--listen-metrics-urls: cannot listen on ${url.text} (${messageOf(error)}): choose another address`,
    );
  });
  // A monitor whose connection cannot be accepted notices that itself. Unheard, the error would end the process.
  server.on("error", () => {});
}

/** Each new connection gets the certificate that is in the files by then. */
export function serverOf(credentials: Credentials | undefined): Server {
  if (credentials === undefined) return createServer({ keepAliveTimeout: KEEP_ALIVE_MS });
  let material = credentials.current;
  const server = createSecureServer({ ...material.options, keepAliveTimeout: KEEP_ALIVE_MS });
  return server.prependListener("connection", () => {
    const { current } = credentials;
    if (current !== material) server.setSecureContext(current.options);
    material = current;
  });
}

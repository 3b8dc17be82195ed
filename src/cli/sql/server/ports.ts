// Opens the ports of `synod sql serve`: one for clients, and perhaps one for metrics.

import { once } from "node:events";
import { createServer, type IncomingMessage, type RequestListener, type Server } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { messageOf } from "../../../base/thrown.js";
import type { ServedDatabase } from "../../../database/open-database.js";
import type { Administered } from "../../../library/admin/administered.js";
import { answerRoute, type Caller, refuse } from "../../../library/admin/routes.js";
import { HttpConnections } from "../../../library/node/network/http-connections.js";
import { hasToken } from "../../../library/node/network/tokens.js";
import type { DatabaseListener, ListenOptions, PortToken } from "../../../sql/api/listen-options.js";
import { OWN_SERVER, type OwnServer } from "../../../sql/api/listener.js";
import type { Port } from "../../../sql/api/port.js";
import type { Credentials } from "../../../transport/tls/credentials.js";
import { CommandFailed } from "../../failures.js";
import { type HostUrl, listenHost } from "../../serve/urls.js";
import { listenAddress, type SqlPlan } from "./plan.js";

/** Load balancers keep an idle connection for a minute. If we closed it first, a request could be lost on it. */
const KEEP_ALIVE_MS = 75_000;
const MOST_MONITORS = 100;

export interface Tokens {
  readonly clients: readonly PortToken[];
  readonly admins: readonly string[];
}

export interface ClientPort {
  readonly listener: DatabaseListener;
  readonly port: Port;
}

/** A backup takes the replica's disk, and has deleted rows in its free pages, so a read-only token gets none. */
function callerOf(request: IncomingMessage, port: Port, { admins }: Tokens): Caller {
  const access = port.accessOf(request);
  if (access !== undefined) return access.isReadOnly ? "reader" : "client";
  return admins.some((token) => hasToken(request, token)) ? "admin" : "stranger";
}

export async function listenForClients(
  database: ServedDatabase,
  administered: Administered,
  plan: SqlPlan,
  tokens: Tokens,
  credentials: Credentials | undefined,
): Promise<ClientPort> {
  const having = (isReadOnly: boolean): string[] =>
    tokens.clients.filter((each) => each.isReadOnly === isReadOnly).map(({ token }) => token);
  let opened: Port | undefined;
  const options: ListenOptions & OwnServer = {
    address: listenAddress(plan.clientUrl),
    url: plan.advertisedUrl,
    authToken: having(false),
    readOnlyToken: having(true),
    maxStreams: plan.maxStreams,
    [OWN_SERVER](answerSql, port) {
      opened = port;
      return {
        server: serverOf(credentials),
        onRequest(request, response) {
          if (!answerRoute(administered, callerOf(request, port, tokens), request, response))
            answerSql(request, response);
        },
      };
    },
  };
  const listener = await database.listen(options).catch((error: unknown) => {
    throw new CommandFailed(`--listen-client-urls: ${messageOf(error)}`);
  });
  return { listener, port: opened! };
}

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
}

/** Each new connection gets the certificate that is in the files by then. */
function serverOf(credentials: Credentials | undefined): Server {
  if (credentials === undefined) return createServer({ keepAliveTimeout: KEEP_ALIVE_MS });
  let material = credentials.current;
  const server = createSecureServer({ ...material.options, keepAliveTimeout: KEEP_ALIVE_MS });
  return server.prependListener("connection", () => {
    const { current } = credentials;
    if (current !== material) server.setSecureContext(current.options);
    material = current;
  });
}

// Opens the ports of `synod sql serve`: one for clients, and perhaps one for metrics.

import type { IncomingMessage } from "node:http";
import { messageOf } from "../../../base/thrown.js";
import type { ServedDatabase } from "../../../database/open-database.js";
import type { Administered } from "../../../library/admin/administered.js";
import { answerRoute, type Caller } from "../../../library/admin/routes.js";
import { hasToken } from "../../../library/node/network/tokens.js";
import type { DatabaseListener, ListenOptions, PortToken } from "../../../sql/api/listen-options.js";
import { OWN_SERVER, type OwnServer } from "../../../sql/api/listener.js";
import type { Port } from "../../../sql/api/port.js";
import type { Credentials } from "../../../transport/tls/credentials.js";
import { serverOf } from "../../daemon/monitor-port.js";
import { listenAddress } from "../../daemon/urls.js";
import { CommandFailed } from "../../failures.js";
import type { SqlPlan } from "./plan.js";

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

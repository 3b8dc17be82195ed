// Serves the admin routes on a port of their own.

import { once } from "node:events";
import type { RequestListener } from "node:http";
import { hostPortText } from "../../base/host-port.js";
import { HttpConnections } from "../node/network/http-connections.js";
import { httpServerOf } from "../node/network/http-server.js";
import { ListenError } from "../node/network/listen-error.js";
import { hasToken } from "../node/network/tokens.js";
import { NodeClock } from "../node/node-clock.js";
import { waitForPredecessor } from "../node/predecessor-wait.js";
import type { CheckedAdmin } from "./admin-options.js";
import type { Administered } from "./administered.js";
import { answerRoute, refuse } from "./routes.js";

/** The port shares the process's file descriptors with the replica. */
const MAX_CONNECTIONS = 256;

/** Like the data directory, the port may still belong to the process that this one replaces. */
export async function listenForAdmin(
  options: CheckedAdmin,
  administered: Administered,
  isClosing: () => boolean,
): Promise<{ close(): Promise<void> }> {
  const { host, port, authToken, tls } = options;
  const { logger } = administered;
  const onRequest: RequestListener = (request, response) => {
    const caller = hasToken(request, authToken) ? "admin" : "stranger";
    if (answerRoute(administered, caller, request, response)) return;
    if (caller === "stranger") refuse(response, 401, "the admin token is missing or wrong");
    else refuse(response, 404, "this is an admin port, which has no such route, and runs no SQL");
  };
  const server = httpServerOf("admin", tls);
  const connections = new HttpConnections(server, onRequest, () => MAX_CONNECTIONS);
  const waitsAgain = waitForPredecessor(new NodeClock(), isClosing, (text) => logger?.info({}, text));
  while (!server.listening) {
    try {
      // The workers of `node:cluster` would otherwise share the port, and a command could reach any of them.
      await once(server.listen({ host, port, exclusive: true }), "listening");
    } catch (cause) {
      const error = new ListenError("the option admin", host, port, cause as Error);
      const inUse = `another process has the admin port ${hostPortText(options)}`;
      if (error.code !== "EADDRINUSE" || !(await waitsAgain(inUse))) throw error;
    }
  }
  server.on("error", (error) => logger?.warn({ error }, "the admin port cannot accept a connection"));
  let closed: Promise<void> | undefined;
  return { close: () => (closed ??= connections.close()) };
}

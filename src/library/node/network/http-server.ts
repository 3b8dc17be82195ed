// Creates and closes the HTTP servers of the database's port and of the admin port.

import { readFileSync } from "node:fs";
import { createServer, type RequestListener, type Server } from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { Socket } from "node:net";
import { messageOf } from "../../../base/thrown.js";
import { clearTimeout, setTimeout } from "../../../runtime/timers.js";
import { asUtf8 } from "../../../transport/tls/as-utf8.js";

/** How long requests that are running may take once the server is closed. */
const CLOSE_MS = 1000;

type Pem = string | Uint8Array;

/** A text without PEM's marker is the path of a file. */
export function pemOf(source: Pem): Buffer {
  const isPath = typeof source === "string" && !source.includes("-----BEGIN");
  return asUtf8(isPath ? readFileSync(source) : Buffer.from(source));
}

/** `who` is the function or the option that was given `tls`, for the `TypeError`. */
export function httpServerOf(
  who: string,
  tls: { readonly cert: Pem; readonly key: Pem } | undefined,
  onRequest: RequestListener,
): Server {
  if (tls === undefined) return createServer(onRequest);
  try {
    return createSecureServer({ cert: pemOf(tls.cert), key: pemOf(tls.key) }, onRequest);
  } catch (cause) {
    throw new TypeError(
      `the option tls of ${who} cannot be used (${messageOf(cause)}): give a certificate and its key, as PEM`,
      { cause },
    );
  }
}

/** Call this before the server listens. `closeAllConnections` would miss a socket whose TLS handshake never ends. */
export function closerOf(server: Server): () => Promise<void> {
  const sockets = new Set<Socket>();
  server.on("connection", (socket) => {
    sockets.add(socket);
    socket.once("close", () => sockets.delete(socket));
  });
  return async () => {
    const timer = setTimeout(() => {
      for (const socket of sockets) socket.destroy();
    }, CLOSE_MS);
    await new Promise((resolve) => server.close(resolve));
    clearTimeout(timer);
  };
}

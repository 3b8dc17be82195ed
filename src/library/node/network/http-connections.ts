// The connections of an HTTP/1.1 server. Rules: at the limit, the one that has been idle for longest makes room for a
// new one; and its client is told so, because a request that is on its way would otherwise have an unknown outcome.
import type { RequestListener, Server } from "node:http";
import type { Socket } from "node:net";
import { Server as TlsServer } from "node:tls";
import { clearTimeout, setTimeout } from "../../../runtime/timers.js";

/** How long requests that are running may take once the server is closed. */
const CLOSE_MS = 1000;
/** Closing a socket with unread data resets it, so a dismissed client gets this long to read its notice. */
const LINGER_MS = 10_000;
const MAX_LINGERING = 1000;
const REASON =
  "the port has too many connections, and has closed this one before reading a request: try again";
const NOTICE_BODY = JSON.stringify({ message: REASON, code: "SQLITE_BUSY", error: REASON });
/** HTTP clients know status 408 as the end of an idle connection. Those of the database read the body. */
const NOTICE = [
  "HTTP/1.1 408 Request Timeout",
  "connection: close",
  "content-type: application/json",
  `content-length: ${NOTICE_BODY.length}`,
  "",
  NOTICE_BODY,
].join("\r\n");

interface Connection {
  readonly tcp: Socket;
  /** The socket that carries HTTP. It is null during a TLS handshake. */
  http: Socket | null;
  /** Requests that are being read or answered. A client may send the next one without waiting. */
  calls: number;
}

export class HttpConnections {
  readonly #server: Server;
  readonly #maxConnections: () => number;
  /** These count toward the limit. */
  readonly #open = new Set<Connection>();
  /** Those of `#open` without a call, the longest idle first. */
  readonly #idle = new Set<Connection>();
  readonly #lingering = new Set<Connection>();
  readonly #byHttpSocket = new WeakMap<Socket, Connection>();
  /** Node.js does not say which TCP socket is below a TLS socket, so they are matched by their addresses. */
  readonly #inHandshake = new Map<string, Connection>();

  /** The server must have no listener for requests, and not listen yet. */
  constructor(server: Server, onRequest: RequestListener, maxConnections: () => number) {
    this.#server = server;
    this.#maxConnections = maxConnections;
    server.on("connection", (socket) => this.#accept(socket));
    server.on("secureConnection", (socket: Socket) => {
      const connection = this.#inHandshake.get(originOf(socket));
      if (connection === undefined) socket.destroy();
      else this.#beginHttp(connection, socket);
    });
    server.on("request", (request, response) => {
      const connection = this.#byHttpSocket.get(request.socket);
      // Its client has been told that it does not run.
      if (connection === undefined || !this.#open.has(connection)) return void request.resume();
      connection.calls += 1;
      this.#idle.delete(connection);
      response.once("close", () => {
        connection.calls -= 1;
        if (connection.calls === 0 && this.#open.has(connection)) this.#idle.add(connection);
      });
      onRequest(request, response);
    });
  }

  /** Closes the server. `closeAllConnections` would miss a socket whose TLS handshake never ends. */
  async close(): Promise<void> {
    const timer = setTimeout(() => {
      for (const { tcp } of [...this.#open, ...this.#lingering]) tcp.destroy();
    }, CLOSE_MS);
    await new Promise((resolve) => this.#server.close(resolve));
    clearTimeout(timer);
  }

  #accept(tcp: Socket): void {
    const connection: Connection = { tcp, http: null, calls: 0 };
    this.#open.add(connection);
    this.#idle.add(connection);
    tcp.once("close", () => {
      for (const set of [this.#open, this.#idle, this.#lingering]) set.delete(connection);
    });
    if (this.#server instanceof TlsServer) this.#awaitHandshake(connection);
    else this.#beginHttp(connection, tcp);
    // If all others have a call, this is the new one itself.
    if (this.#open.size > this.#maxConnections()) this.#dismiss(this.#idle.values().next().value!);
  }

  #awaitHandshake(connection: Connection): void {
    const origin = originOf(connection.tcp);
    this.#inHandshake.set(origin, connection);
    connection.tcp.once("close", () => {
      if (this.#inHandshake.get(origin) === connection) this.#inHandshake.delete(origin);
    });
  }

  #beginHttp(connection: Connection, socket: Socket): void {
    connection.http = socket;
    this.#byHttpSocket.set(socket, connection);
    if (this.#lingering.has(connection)) socket.end(NOTICE);
  }

  /** A TLS handshake goes on, because the client may already take it for complete, and be sending its request. */
  #dismiss(connection: Connection): void {
    const { tcp, http } = connection;
    this.#open.delete(connection);
    this.#idle.delete(connection);
    this.#lingering.add(connection);
    if (http?.writable) http.end(NOTICE);
    const timer = setTimeout(() => tcp.destroy(), LINGER_MS);
    tcp.once("close", () => clearTimeout(timer));
    if (this.#lingering.size <= MAX_LINGERING) return;
    const oldest = this.#lingering.values().next().value!;
    this.#lingering.delete(oldest);
    oldest.tcp.destroy();
  }
}

function originOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}

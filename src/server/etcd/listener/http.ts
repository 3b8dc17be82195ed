// HTTP/1.1 on the client port, for health checks, Prometheus and the gateway.

import { createServer, IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { IdleConnection } from "../../../transport/sockets/idle-connection.js";
import type { Limits } from "../calls/limits.js";
import type { Gateway } from "./gateway.js";
import { isForGateway } from "./gateway-paths.js";
import { fieldsOf, type Routes } from "./routes.js";
import { Http1Exchange } from "./web-exchange.js";

/** TCP probes a silent connection after this time, as in etcd, so that those of vanished clients do not add up. */
const KEEP_ALIVE_MS = 30_000;

interface Connection {
  /** Requests that are being answered. A client may send the next one without waiting. */
  inFlight: number;
  /** When it was accepted, or its last request ended. */
  usedAt: number;
  /** Node.js does not tell a response that waits for an earlier one when the connection closes. */
  readonly responses: Set<ServerResponse>;
  /** Whether it has been used for the gateway. */
  hasCalls: boolean;
  /** Closes it if no request comes. Node.js only detects silence, not a header that arrives byte by byte. */
  timer: NodeJS.Timeout | undefined;
}

/**
 * Node.js hands a request to the listener for upgrades if its `upgrade` is true, which it would be for any protocol.
 * But Java and curl offer h2c with ordinary requests, and requests from web pages must get the gateway's refusal.
 */
class GatewayRequest extends IncomingMessage {
  get upgrade(): boolean {
    const { method, url = "", headers } = this;
    const isAsked =
      headers.upgrade?.toLowerCase() === "websocket" && /\bupgrade\b/i.test(headers.connection ?? "");
    return isAsked && method === "GET" && headers.origin === undefined && isForGateway(method, url);
  }

  set upgrade(_isAsked: boolean) {}
}

export class HttpFace {
  readonly #routes: Pick<Routes, "reply">;
  readonly #gateway: Gateway | null;
  readonly #server: Server;
  readonly #limits: Pick<Limits, "headerTimeoutMs" | "lastCallMs" | "http2">;
  readonly #connections = new Map<Socket, Connection>();
  #isClosing = false;

  constructor(
    routes: Pick<Routes, "reply">,
    gateway: Gateway | null,
    limits: Pick<Limits, "headerTimeoutMs" | "lastCallMs" | "http2">,
  ) {
    this.#routes = routes;
    this.#gateway = gateway;
    const options = {
      keepAliveTimeout: 0,
      maxHeaderSize: limits.http2.maxHeaderListBytes,
      IncomingMessage: gateway === null ? IncomingMessage : GatewayRequest,
    };
    this.#server = createServer(options, (request, response) => this.#serve(request, response));
    // Otherwise Node.js drops the response to a client that has closed its side, as `nc` does after the request.
    Object.assign(this.#server, { httpAllowHalfOpen: true });
    if (gateway !== null) {
      this.#server.on("upgrade", (request: IncomingMessage, socket: Socket, head: Buffer) => {
        this.#use(socket);
        // Node.js has removed its own listener.
        socket.on("error", () => socket.destroy());
        gateway.upgrade(request, head, limits.http2.stallTimeoutMs).catch((error) => socket.destroy(error));
      });
    }
    this.#limits = limits;
  }

  /** Takes over a connection from which nothing has been read yet. */
  accept(socket: Socket): void {
    const connection = {
      inFlight: 0,
      usedAt: performance.now(),
      responses: new Set<ServerResponse>(),
      hasCalls: false,
      timer: setTimeout(() => socket.destroy(), this.#limits.headerTimeoutMs),
    };
    this.#connections.set(socket, connection);
    socket.once("close", () => {
      clearTimeout(connection.timer);
      this.#connections.delete(socket);
      for (const response of connection.responses)
        if (response.socket === null) response.destroy().emit("close");
    });
    socket.setKeepAlive(true, KEEP_ALIVE_MS);
    socket.allowHalfOpen = true;
    // As in etcd, calls end when their client closes its side: nothing else shows that a watcher has gone.
    socket.once("end", () => connection.hasCalls && socket.end());
    this.#server.emit("connection", socket);
    socket.resume();
  }

  *idleConnections(): Iterable<IdleConnection> {
    for (const [socket, { inFlight, usedAt }] of this.#connections)
      if (inFlight === 0 && !socket.destroyed) yield { since: usedAt, close: () => socket.destroy() };
  }

  /** Closes each connection when it is idle, or has been told so in a response. */
  close(): void {
    this.#isClosing = true;
    for (const [socket, connection] of this.#connections) this.#closeIfIdle(socket, connection);
  }

  #closeIfIdle(socket: Socket, connection: Connection): void {
    if (connection.inFlight > 0 || socket.destroyed) return;
    const lastCallMs = connection.hasCalls ? this.#limits.lastCallMs : 0;
    clearTimeout(connection.timer);
    connection.timer = setTimeout(
      () => socket.destroy(),
      this.#isClosing ? lastCallMs : this.#limits.http2.idleTimeoutMs,
    );
  }

  /** Keeps the connection open until the returned function is called. */
  #use(socket: Socket): () => void {
    const connection = this.#connections.get(socket)!;
    clearTimeout(connection.timer);
    connection.inFlight += 1;
    return () => {
      connection.inFlight -= 1;
      connection.usedAt = performance.now();
      this.#closeIfIdle(socket, connection);
    };
  }

  #serve(request: IncomingMessage, response: ServerResponse): void {
    const { socket, method = "", url = "" } = request;
    response.once("close", this.#use(socket));
    if (this.#gateway !== null && isForGateway(method, url)) {
      if (this.#isClosing) response.setHeader("connection", "close");
      const connection = this.#connections.get(socket)!;
      connection.hasCalls = true;
      connection.responses.add(response.once("close", () => connection.responses.delete(response)));
      const exchange = new Http1Exchange(request, response, this.#limits.http2.stallTimeoutMs);
      this.#gateway.serve(exchange).catch((error) => response.destroy(error));
      return;
    }
    this.#routes.reply(method, url).then(
      (reply) => {
        if (this.#isClosing) response.setHeader("connection", "close");
        response.writeHead(reply.status, fieldsOf(reply));
        response.end(reply.body);
      },
      (error) => response.destroy(error),
    );
  }
}

// HTTP/1.1 on the client port, for health checks, Prometheus and the gateway.
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Limits } from "../calls/limits.js";
import type { Gateway } from "./gateway.js";
import { isGatewayPath } from "./gateway-paths.js";
import { fieldsOf, type Routes } from "./routes.js";
import { Http1Exchange } from "./web-exchange.js";

export class HttpFace {
  readonly #routes: Routes;
  readonly #gateway: Gateway | null;
  readonly #server: Server;
  readonly #headerTimeoutMs: number;
  readonly #stallTimeoutMs: number;
  /** The timer that closes a connection if no request comes; null while one is being answered. */
  readonly #sockets: Map<Socket, NodeJS.Timeout | null>;
  #isClosing: boolean;

  constructor(routes: Routes, gateway: Gateway | null, limits: Pick<Limits, "headerTimeoutMs" | "http2">) {
    this.#routes = routes;
    this.#gateway = gateway;
    this.#server = createServer((request, response) => this.#serve(request, response));
    this.#server.timeout = limits.headerTimeoutMs;
    this.#headerTimeoutMs = limits.headerTimeoutMs;
    this.#stallTimeoutMs = limits.http2.stallTimeoutMs;
    this.#sockets = new Map();
    this.#isClosing = false;
  }

  /** Takes over a connection from which nothing has been read yet. */
  accept(socket: Socket): void {
    this.#awaitRequest(socket);
    socket.once("close", () => {
      this.#stopTimer(socket);
      this.#sockets.delete(socket);
    });
    // HTTP/1.1 clients may close their side after the request and still wait for the response.
    socket.allowHalfOpen = true;
    this.#server.emit("connection", socket);
    socket.resume();
  }

  /** Node.js itself only detects silence, not a header that arrives byte by byte. */
  #awaitRequest(socket: Socket): void {
    this.#stopTimer(socket);
    this.#sockets.set(
      socket,
      setTimeout(() => socket.destroy(), this.#headerTimeoutMs),
    );
  }

  #stopTimer(socket: Socket): void {
    clearTimeout(this.#sockets.get(socket) ?? undefined);
  }

  /** Closes idle connections now, and the others after their current response. */
  close(): void {
    this.#isClosing = true;
    for (const [socket, timer] of this.#sockets) if (timer !== null) socket.destroy();
  }

  #serve(request: IncomingMessage, response: ServerResponse): void {
    const { socket, method = "", url = "" } = request;
    this.#stopTimer(socket);
    this.#sockets.set(socket, null);
    response.once("close", () => {
      if (this.#isClosing) socket.end();
      else if (!socket.destroyed) this.#awaitRequest(socket);
    });
    // A health check may wait for a quorum, and a watch may be silent for long.
    socket.setTimeout(0);
    if (this.#gateway !== null && isGatewayPath(url)) {
      response.once("close", () => socket.setTimeout(this.#headerTimeoutMs));
      if (this.#isClosing) response.setHeader("connection", "close");
      const exchange = new Http1Exchange(request, response, this.#stallTimeoutMs);
      this.#gateway.serve(exchange).catch((error) => response.destroy(error));
      return;
    }
    this.#routes.reply(method, url).then(
      (reply) => {
        socket.setTimeout(this.#headerTimeoutMs);
        // The request may have a body, which nobody reads, so the connection cannot be used again.
        const isLast = this.#isClosing || (method !== "GET" && method !== "HEAD");
        response.writeHead(reply.status, { ...fieldsOf(reply), ...(isLast ? { connection: "close" } : {}) });
        response.end(reply.body);
      },
      (error) => response.destroy(error),
    );
  }
}

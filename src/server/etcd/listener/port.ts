// The client port: gRPC and HTTP/1.1 on one listener, with or without TLS. It detects the protocol by the first bytes,
// which it leaves for whoever takes over the connection. Connections with another protocol, or none in time, are closed
// and counted. At the limit, the connection that has been idle for longest makes room for a new one.

import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { assert } from "../../../base/assert.js";
import { hostPortText, type ListenPlace } from "../../../base/host-port.js";
import { listenAt } from "../../../library/for-products/files.js";
import type { IdleConnection } from "../../../transport/sockets/idle-connection.js";
import type { ClientTls, TlsListener } from "../../../transport/tls/tls-listener.js";
import type { Limits } from "../calls/limits.js";
import { listenerFor, turnAway } from "./client-tls.js";
import { protocolOf } from "./first-bytes.js";

/** So many connections may exceed the limit while others are closing to make room for them. */
const MAX_CLOSING = 1000;

export interface ListenAddress extends ListenPlace {
  readonly isSecure: boolean;
}

export interface PortCounts {
  open: number;
  accepted: number;
  /** Closed because of an unknown protocol. */
  garbage: number;
  /** Closed because the first bytes did not come in time. */
  silent: number;
  /** Closed at once because there were too many connections, none of them idle. */
  turnedAway: number;
}

export interface PortHandlers {
  /** The first bytes have not been read from the socket yet. */
  onHttp2(socket: Socket): void;
  onHttp1(socket: Socket): void;
  /** Those that were handed over, have no open call, and are not closing. */
  idleConnections(): Iterable<IdleConnection>;
  /** A client was refused because of its certificate, or because only one side uses TLS. */
  onRefused(text: string): void;
}

export class ClientPort {
  readonly #handlers: PortHandlers;
  readonly #limits: Pick<Limits, "maxConnections" | "headerTimeoutMs">;
  readonly #listeners: Server[] = [];
  /** Accepts the connections of https URLs. */
  readonly #secure: TlsListener | null;
  readonly #sockets = new Set<Socket>();
  /** Connections whose protocol is not known yet, and since when. */
  readonly #undecided = new Map<Socket, number>();
  readonly counts: PortCounts;

  constructor(
    handlers: PortHandlers,
    limits: Pick<Limits, "maxConnections" | "headerTimeoutMs">,
    tls: ClientTls | null = null,
  ) {
    this.#handlers = handlers;
    this.#limits = limits;
    const onRefused = (text: string | null): void => {
      this.counts.garbage += 1;
      if (text !== null) handlers.onRefused(text);
    };
    this.#secure =
      tls && listenerFor(tls, limits.headerTimeoutMs, (socket) => this.#decide(socket, null), onRefused);
    this.counts = { open: 0, accepted: 0, garbage: 0, silent: 0, turnedAway: 0 };
  }

  /** Resolves with the actual address, which matters for port 0. Rejects with `ListenError`. */
  async listen({ isSecure, ...place }: ListenAddress): Promise<string> {
    const secure = isSecure ? this.#secure : null;
    assert(!isSecure || secure !== null, "a port with TLS needs a certificate");
    const server = createServer({ noDelay: true }, (socket) => this.accept(socket, secure));
    await listenAt(server, place, "clients");
    // A connection could not be accepted, as without a free descriptor. Unheard, the error would end the process.
    server.on("error", () => {
      this.counts.turnedAway += 1;
    });
    this.#listeners.push(server);
    return place.path ?? hostPortText({ host: place.host, port: (server.address() as AddressInfo).port });
  }

  /** `secure` takes the connection if it must begin with TLS. */
  accept(socket: Socket, secure: TlsListener | null): void {
    const { counts } = this;
    if (this.#sockets.size >= this.#limits.maxConnections && !this.#makeRoom()) {
      counts.turnedAway += 1;
      socket.destroy();
      return;
    }
    counts.accepted += 1;
    counts.open += 1;
    this.#sockets.add(socket);
    socket.on("close", () => {
      counts.open -= 1;
      this.#sockets.delete(socket);
    });
    // Connection errors need no handling beyond closing.
    socket.on("error", () => socket.destroy());
    this.#decide(socket, secure);
  }

  /** Returns whether a connection is being closed. That may take a round trip, during which it still counts. */
  #makeRoom(): boolean {
    if (this.#sockets.size >= this.#limits.maxConnections + MAX_CLOSING) return false;
    let longest: IdleConnection | undefined;
    for (const idle of this.#handlers.idleConnections())
      if (longest === undefined || idle.since < longest.since) longest = idle;
    const [silent, since] = this.#undecided.entries().next().value ?? [];
    if (silent !== undefined && (longest === undefined || since! < longest.since)) {
      this.#undecided.delete(silent);
      silent.destroy();
      return true;
    }
    longest?.close();
    return longest !== undefined;
  }

  #decide(socket: Socket, secure: TlsListener | null): void {
    this.#undecided.set(socket, performance.now());
    const timer = setTimeout(() => {
      this.counts.silent += 1;
      socket.destroy();
    }, this.#limits.headerTimeoutMs);
    let bytes: Buffer = Buffer.alloc(0);
    const look = (chunk: Buffer): void => {
      bytes = bytes.length === 0 ? chunk : Buffer.concat([bytes, chunk]);
      const protocol = protocolOf(bytes);
      if (protocol === "undecided") return;
      clearTimeout(timer);
      this.#undecided.delete(socket);
      socket.removeListener("data", look);
      const usesTls = protocol === "tls";
      if (protocol === "unknown" || usesTls !== (secure !== null)) {
        this.counts.garbage += 1;
        if (protocol === "unknown") socket.destroy();
        else this.#handlers.onRefused(turnAway(socket, usesTls));
        return;
      }
      socket.pause();
      socket.unshift(bytes);
      if (secure !== null) secure.accept(socket);
      else if (protocol === "http2") this.#handlers.onHttp2(socket);
      else this.#handlers.onHttp1(socket);
    };
    socket.on("data", look);
    socket.once("close", () => {
      clearTimeout(timer);
      this.#undecided.delete(socket);
    });
  }

  /** Accepts no more connections, and closes those whose protocol is not known yet. */
  stopAccepting(): void {
    for (const listener of this.#listeners) listener.close();
    for (const socket of this.#undecided.keys()) socket.destroy();
    this.#secure?.close();
  }

  /** Resolves when every connection is closed. Those that are still open after `ms` are destroyed. */
  async closed(ms: number): Promise<void> {
    const open = [...this.#sockets].map(
      (socket) => new Promise<void>((resolve) => socket.once("close", () => resolve())),
    );
    const timer = setTimeout(() => {
      for (const socket of this.#sockets) socket.destroy();
    }, ms);
    await Promise.all(open);
    clearTimeout(timer);
  }
}

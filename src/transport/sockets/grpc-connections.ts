// The connections of a gRPC server. It takes over sockets that begin with HTTP/2's preface, and closes them gracefully.

import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { plainAddress } from "../../base/host-port.js";
import { performance } from "../../runtime/timers.js";
import { GrpcServer, type GrpcServerOptions, TIMEOUT_FIELD } from "../grpc/server.js";
import type { Client, RequestHead } from "../grpc/server-call.js";
import { Http2Connection } from "../http2/connection.js";
import type { ConnectionLimits } from "../http2/limits.js";
import { runDeadlines } from "./deadline-timer.js";
import { Http2Socket } from "./http2-socket.js";
import type { IdleConnection } from "./idle-connection.js";
import { ENCODINGS, unpack } from "./unpack.js";

export interface GrpcConnectionsOptions
  extends Pick<
    GrpcServerOptions,
    "methods" | "maxMessageBytes" | "arrivalTimeoutMs" | "budget" | "acceptPlain"
  > {
  readonly limits: ConnectionLimits;
}

export class GrpcConnections {
  readonly #limits: ConnectionLimits;
  readonly #server: GrpcServer;
  /** The connections that have not been told to close, and when each was accepted or began its last call. */
  readonly #open = new Map<Http2Connection<RequestHead>, { usedAt: number }>();

  constructor(options: GrpcConnectionsOptions) {
    const { limits, ...serverOptions } = options;
    this.#limits = limits;
    this.#server = new GrpcServer({
      ...serverOptions,
      deadlines: runDeadlines(),
      encodings: ENCODINGS,
      unpack,
    });
  }

  accept(socket: Socket): void {
    const client = clientOf(socket);
    const use = { usedAt: performance.now() };
    const connection = new Http2Connection<RequestHead>(
      {
        role: "server",
        limits: this.#limits,
        varyingField: TIMEOUT_FIELD,
        onOutput: () => joined.wake(),
        accept: (stream, list, timeout) => {
          use.usedAt = performance.now();
          return this.#server.accept(stream, list, timeout, client);
        },
      },
      performance.now(),
    );
    const joined = new Http2Socket(socket, connection, this.#limits.stallTimeoutMs);
    this.#open.set(connection, use);
    socket.once("close", () => this.#open.delete(connection));
  }

  /** Closing one loses no call that is on its way. */
  *idleConnections(): Iterable<IdleConnection> {
    for (const [connection, { usedAt }] of this.#open) {
      if (connection.size > 0 || connection.isOver) continue;
      const close = (): void => {
        this.#open.delete(connection);
        connection.drain(performance.now());
      };
      yield { since: usedAt, close };
    }
  }

  /** Tells clients to begin no more calls. Each connection closes when its last call has ended. */
  close(): void {
    for (const connection of this.#open.keys()) connection.drain(performance.now());
  }
}

function clientOf(socket: Socket & Partial<Pick<TLSSocket, "authorized" | "getPeerCertificate">>): Client {
  const names = socket.authorized === true ? socket.getPeerCertificate!().subject?.CN : undefined;
  // Of several, Go takes the last.
  return { address: plainAddress(socket.remoteAddress), commonName: [names ?? ""].flat().at(-1)! };
}

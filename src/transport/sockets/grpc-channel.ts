// A gRPC client's connection to one server. It does not reconnect: the caller decides when to, and to which server.

import type { Socket } from "node:net";
import { MAX_TIMER_MS } from "../../base/timer-limit.js";
import { clearTimeout, performance, setTimeout } from "../../runtime/timers.js";
import { GrpcClient } from "../grpc/client.js";
import { Http2Connection } from "../http2/connection.js";
import { type ConnectionLimits, DEFAULT_CONNECTION_LIMITS } from "../http2/limits.js";
import { runDeadlines } from "./deadline-timer.js";
import { Http2Socket } from "./http2-socket.js";
import { unpack } from "./unpack.js";

/** The server does not answer in time. */
export class NoAnswer extends Error {
  override readonly message = "no reply in time";
}

/** The server closes the connection or sends something else. */
export class NotHttp2 extends Error {
  override readonly message = "the server does not speak HTTP/2";
}

export interface ChannelOptions {
  /** `HOST:PORT` of the server, sent with each call. */
  readonly authority: string;
  /** For connecting the socket and receiving the server's settings. */
  readonly timeoutMs: number;
  readonly userAgent: string;
  /** When a server that is silent during a call is sent a ping, and when the connection ends without an answer. */
  readonly pings?: Pick<ConnectionLimits, "pingIntervalMs" | "pingTimeoutMs">;
  /** A larger message of the server fails its call. Default: no limit. */
  readonly maxMessageBytes?: number | undefined;
}

export interface GrpcChannel {
  readonly client: GrpcClient;
  /** If false, no more calls can be made. */
  readonly isOpen: boolean;
  /** Grows with everything that the server sends. */
  readonly receivedBytes: number;
  /** Calls in progress fail. */
  close(): void;
}

/** A server that the client has chosen may send more than a client may send to a server. */
export const CLIENT_LIMITS = {
  ...DEFAULT_CONNECTION_LIMITS,
  streamWindowBytes: 4 * 1024 * 1024,
  connectionWindowBytes: 16 * 1024 * 1024,
  // Servers in Go send pings and window updates with every call, to measure the connection.
  maxIdleFrames: Number.POSITIVE_INFINITY,
  minPingIntervalMs: 0,
};

/**
 * Takes over a socket that is connected or connecting. Rejects with an `Error` that says why there is no connection.
 */
export function connectGrpc(socket: Socket, options: ChannelOptions): Promise<GrpcChannel> {
  return new Promise((resolve, reject) => {
    socket.setNoDelay(true);
    const { channel, connection } = join(socket, options);
    const timer = setTimeout(() => socket.destroy(new NoAnswer()), Math.min(options.timeoutMs, MAX_TIMER_MS));
    // Runs after the connection has processed the bytes.
    socket.on("data", () => {
      if (connection.fault !== null) socket.destroy();
      if (!connection.isReady) return;
      clearTimeout(timer);
      resolve(channel);
    });
    let reason: Error = new NotHttp2();
    socket.once("error", (error) => {
      reason = error;
    });
    socket.once("close", () => {
      clearTimeout(timer);
      reject(reason);
    });
  });
}

function join(socket: Socket, { authority, userAgent, pings, maxMessageBytes }: ChannelOptions) {
  const limits = { ...CLIENT_LIMITS, ...pings };
  const connection = new Http2Connection<null>(
    { role: "client", limits, varyingField: "", onOutput: () => joined.wake(), accept: () => null },
    performance.now(),
  );
  const joined = new Http2Socket(socket, connection, CLIENT_LIMITS.stallTimeoutMs);
  const client = new GrpcClient(connection, {
    authority,
    scheme: "encrypted" in socket ? "https" : "http",
    userAgent,
    deadlines: runDeadlines(),
    now: () => performance.now(),
    maxMessageBytes: maxMessageBytes ?? Number.POSITIVE_INFINITY,
    unpack,
  });
  const channel: GrpcChannel = {
    client,
    get isOpen() {
      return !connection.isClosing && connection.fault === null;
    },
    get receivedBytes() {
      return socket.bytesRead;
    },
    close: () => socket.destroy(),
  };
  return { channel, connection };
}

// Limits of the client port. Whatever exceeds them is refused, so that memory stays bounded with any number of clients.
import { type ConnectionLimits, DEFAULT_CONNECTION_LIMITS } from "../../../transport/http2/limits.js";

export interface Limits {
  /** Size of a request that goes through the log. The default is etcd's. */
  readonly maxRequestBytes: number;
  /** Calls in progress on all connections. */
  readonly maxCalls: number;
  /** Calls that last, such as watches, are counted separately, so that they do not use up the others. */
  readonly maxStreams: number;
  /** Memory for the requests of calls in progress, and as much again for responses that have not been sent. */
  readonly maxBytes: number;
  /** Time for a request to arrive completely after its header. */
  readonly arrivalTimeoutMs: number;
  readonly maxConnections: number;
  /** Time for the first bytes of a connection, and for the header of an HTTP/1.1 request. */
  readonly headerTimeoutMs: number;
  /** Time for calls to finish when the server closes. */
  readonly drainMs: number;
  /**
   * How long a server that closes waits for one more call over HTTP/1.1, where only a response can announce the end.
   * A busy client would otherwise lose a call without knowing whether it was executed.
   */
  readonly lastCallMs: number;
  /** For each HTTP/2 connection. */
  readonly http2: ConnectionLimits;
}

export const DEFAULT_LIMITS: Limits = {
  maxRequestBytes: 1.5 * 1024 * 1024,
  maxCalls: 16_384,
  maxStreams: 16_384,
  maxBytes: 256 * 1024 * 1024,
  arrivalTimeoutMs: 60_000,
  maxConnections: 10_000,
  headerTimeoutMs: 10_000,
  drainMs: 5_000,
  lastCallMs: 250,
  http2: DEFAULT_CONNECTION_LIMITS,
};

/** How much larger than `maxRequestBytes` a message may be. The same as in etcd. */
export const MESSAGE_OVERHEAD_BYTES = 512 * 1024;

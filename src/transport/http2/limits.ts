// Limits for the memory and time that one HTTP/2 connection can use. An endpoint that exceeds a limit loses the stream
// or the connection, and others are not affected.

export interface ConnectionLimits {
  /** How many streams the other end may have open at the same time. */
  readonly maxStreams: number;
  /** Bytes that may arrive on one stream before its reader has taken them. */
  readonly streamWindowBytes: number;
  /** Bytes that may arrive on all streams together before the connection has processed them. */
  readonly connectionWindowBytes: number;
  /** Size of a compressed header block, including its continuations. */
  readonly maxHeaderBlockBytes: number;
  /** Size of the same block after decompression, counted as in RFC 9113: its text, plus 32 bytes for each field. */
  readonly maxHeaderListBytes: number;
  /** Bytes that wait for the other end to read or to open its window. Above this, no new streams are accepted. */
  readonly maxWaitingBytes: number;
  /** Bytes written whether or not the other end reads, such as headers. Above this, no new streams are accepted. */
  readonly maxUnreadBytes: number;
  /**
   * How many frames that cause work for no benefit (pings, settings, resets, empty frames) may come in one burst ...
   */
  readonly maxIdleFrames: number;
  /** ... and how many in every second. */
  readonly idleFramesPerSecond: number;
  /** How long the rest of a frame or header block may take to arrive after its first bytes. */
  readonly frameTimeoutMs: number;
  /** How long the other end may go without taking any of the bytes that wait for it. */
  readonly stallTimeoutMs: number;
  /** A connection without streams is closed gracefully after this time. */
  readonly idleTimeoutMs: number;
  /** The other end is sent a ping if nothing arrives from it for this long ... */
  readonly pingIntervalMs: number;
  /** ... and has this long to answer. */
  readonly pingTimeoutMs: number;
  /**
   * Pings of the other end that follow each other faster than this, with nothing sent in between, end the connection.
   */
  readonly minPingIntervalMs: number;
}

export const DEFAULT_CONNECTION_LIMITS: ConnectionLimits = {
  maxStreams: 16_384,
  streamWindowBytes: 1024 * 1024,
  connectionWindowBytes: 8 * 1024 * 1024,
  maxHeaderBlockBytes: 32 * 1024,
  maxHeaderListBytes: 32 * 1024,
  maxWaitingBytes: 128 * 1024 * 1024,
  maxUnreadBytes: 8 * 1024 * 1024,
  maxIdleFrames: 1_000,
  idleFramesPerSecond: 100,
  frameTimeoutMs: 20_000,
  stallTimeoutMs: 60_000,
  idleTimeoutMs: 24 * 60 * 60 * 1000,
  pingIntervalMs: 2 * 60 * 60 * 1000,
  pingTimeoutMs: 20_000,
  minPingIntervalMs: 5_000,
};

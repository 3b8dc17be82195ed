// A connection without an open call, which a port that is full can close to make room for a new one.

export interface IdleConnection {
  /** When it was last used, by `performance.now()`. */
  readonly since: number;
  /** Afterwards it is no longer offered as idle. */
  close(): void;
}

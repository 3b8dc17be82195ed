// The options of `connectDatabase`, and what it returns.
import type { ReplicatedDatabase } from "../program/api.js";

/** The options of `connectDatabase`. */
export interface ConnectOptions {
  /**
   * The port of each replica, such as `https://db-1:8080`; or one load balancer, if the replicas advertise their URLs.
   */
  readonly urls: readonly string[];
  /** A token of that port. A function is asked for each call and transaction, so the token can change. Required. */
  readonly authToken: string | (() => string) | undefined;
  /** The trusted CAs for `https:`, as PEM or as the path of a PEM file. Default: those of Node.js. */
  readonly ca?: string | Uint8Array | undefined;
  /**
   * Milliseconds that a call waits for a replica that works, before it fails with `SQLITE_BUSY`. The time of its first
   * attempt on each replica does not count. Default: 15,000.
   */
  readonly failoverTimeoutMs?: number | undefined;
  /** The only file name that `sqlite3` may open, as in `openDatabase`. */
  readonly fileName?: string | undefined;
}

/** A database whose replicas are in other processes. */
export interface ConnectedDatabase
  extends Pick<ReplicatedDatabase, "fetch" | "prismaFetch" | "sqlite3" | "watch"> {
  /** Ends the watches, gives running calls a second, and rolls back open transactions. */
  close(): Promise<void>;
  /** The same as `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

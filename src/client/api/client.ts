// The client as callers see it.

import type { CallOptions } from "./call-options.js";
import type { Election } from "./election.js";
import type { Bytes } from "./keys.js";
import type { Lease, LeaseOptions } from "./lease.js";
import type { Lock, LockOptions } from "./lock.js";
import type { Store } from "./store.js";
import type { TlsOptions } from "./tls-options.js";

export interface ConnectOptions {
  /**
   * Addresses of the cluster's members, such as `10.0.0.1:2379` or `https://etcd-1:2379`: a list, or a text with commas
   * between them. Name all of them, so that the client can continue when one fails.
   */
  readonly endpoints: string | readonly string[];
  /** For connections with TLS. With it, endpoints without `http://` or `https://` use TLS. */
  readonly tls?: TlsOptions | undefined;
  /** For clusters that require users to log in. The client logs in again whenever that is needed. */
  readonly auth?: { readonly username: string; readonly password: string } | undefined;
  /** Milliseconds until a call gives up. Default: 10000. */
  readonly timeoutMs?: number | undefined;
  /**
   * Milliseconds until a call gives up if no endpoint can be reached, unless `timeoutMs` is set here or in the call.
   * One attempt to connect takes at most this long, and at most 2000. Default: 5000.
   */
  readonly connectTimeoutMs?: number | undefined;
}

/**
 * A client of a Synod or etcd cluster. Its errors are subclasses of `ClientError`; only after `OutcomeUnknown` may a
 * write have been executed.
 */
export interface Client extends Store {
  /** Creates a lease and keeps it alive until it is revoked, or this process ends. */
  lease(options: LeaseOptions): Promise<Lease>;
  /** Ends a lease by its ID, also one of another process, and deletes its keys. */
  revokeLease(id: bigint, options?: CallOptions): Promise<void>;
  /**
   * Runs `work` while holding the lock `name`, which one holder at a time has. Resolves with what `work` returns. Stop
   * when `lock.signal` is aborted, and change keys with `lock.txn()`.
   */
  lock<Result>(
    name: Bytes,
    work: (lock: Lock) => Promise<Result> | Result,
    options?: LockOptions,
  ): Promise<Result>;
  /** Waits for the lock `name`. The caller must release it. */
  acquireLock(name: Bytes, options?: LockOptions): Promise<Lock>;
  /** The election `name`, in which one candidate at a time leads. */
  election(name: Bytes): Election;
  /** A client for the keys that begin with `prefix`, which it adds and removes. It shares this one's connections. */
  namespace(prefix: Bytes): Client;
  /** Deletes the history before this revision. */
  compact(revision: number, options?: CallOptions): Promise<void>;
  /** Ends all calls, watches and connections. Leases that were not revoked end when their time is over. */
  close(): void;
}

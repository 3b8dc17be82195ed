// How messages travel between replicas, if not over TCP: the interface that programs implement.

/**
 * A network of your own, for one replica. Test it with `networkContract`. Messages may be lost, but those that arrive
 * must be unchanged and in the order in which they were sent.
 */
export interface ReplicaNetwork {
  /** Called once, before everything else. Rejects if replica `self` cannot be reached by others, for example. */
  open(self: number, events: NetworkEvents): Promise<void>;
  /**
   * Replica `id` is a member of the cluster, and `address` its entry in `members`. Connect to it, and again whenever
   * the connection is lost, until `disconnect` is called. If both sides connect at once, keep either connection.
   */
  connect(id: number, address: string): void;
  /** Replica `id` is no longer a member. */
  disconnect(id: number): void;
  /**
   * Sends a message, or drops it if there is no connection or too much is waiting already. Returns at once. The message
   * does not change afterwards.
   */
  send(to: number, message: Uint8Array): void;
  close(): Promise<void>;
  /**
   * Needed only by replicas that join a running cluster, with the option `join`. Sends the question to the replica at
   * `address`, or to any other one, and resolves with what `asked` returns there. Rejects if no replica answers. Called
   * before `open`.
   */
  ask?(address: string, question: Uint8Array): Promise<Uint8Array>;
}

/** What a `ReplicaNetwork` reports, never from within a call of its own methods. */
export interface NetworkEvents {
  /** Messages can be sent to replica `id`, and will arrive unless the connection is lost. */
  connected(id: number): void;
  /** In a database, that replica also loses its claim to the write lock, as if its process had ended. */
  disconnected(id: number): void;
  /** The message must not change afterwards. */
  received(from: number, message: Uint8Array): void;
  /** Answers a question that a new replica has sent with `ask`. */
  asked(question: Uint8Array): Uint8Array;
}

const METHODS = ["open", "connect", "disconnect", "send", "close"] as const;

/** Throws a `TypeError` that names the missing methods. */
export function checkNetwork(network: unknown): asserts network is ReplicaNetwork {
  const methods = (network ?? {}) as Readonly<Record<string, unknown>>;
  const missing = METHODS.filter((name) => typeof methods[name] !== "function");
  if (missing.length > 0) throw new TypeError(`network has no method ${missing.join(", ")}`);
}

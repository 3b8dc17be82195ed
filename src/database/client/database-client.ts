// Puts together the client of a database's port, apart from `Request`, `Response` and sockets.
import { type CancelSignal, interruptible } from "../../base/cancel.js";
import { sleep } from "../../base/wait.js";
import type { StreamValues } from "../engine/stream-values.js";
import { ChangeFeed } from "./change-feed.js";
import { type ClientOptions, Endpoints } from "./endpoints.js";
import { RoutedConnection } from "./routed-connection.js";
import { RoutedService } from "./routed-service.js";
import { Router } from "./router.js";
import type { Transport } from "./transport.js";

const RETRY_MS = 100;

export class DatabaseClient {
  readonly #endpoints: Endpoints;
  readonly #router: Router;
  /** Live queries on the same tables share a feed, and so a socket. */
  readonly #feeds = new Map<string, ChangeFeed>();
  readonly service: RoutedService;

  constructor(transport: Transport, options: ClientOptions) {
    this.#endpoints = new Endpoints(transport, options);
    this.#router = new Router(this.#endpoints);
    this.service = new RoutedService(this.#router);
  }

  connect(pragmas: StreamValues["pragmas"]): RoutedConnection {
    return new RoutedConnection(this.#router, this.#endpoints.transport, pragmas);
  }

  /** `tables` is null for all. */
  watch<T>(
    query: () => T | PromiseLike<T>,
    tables: readonly string[] | null,
    signal?: CancelSignal,
  ): AsyncGenerator<T, void, void> {
    const sorted = tables?.toSorted() ?? [];
    return interruptible(signal, (ended) => this.#results(query, sorted, ended));
  }

  close(): Promise<void> {
    const closing = this.#router.close();
    for (const feed of this.#feeds.values()) feed.stop();
    return closing;
  }

  /** A needless run is allowed, and a missing one is not. So the events are counted before the query begins. */
  async *#results<T>(
    query: () => T | PromiseLike<T>,
    tables: readonly string[],
    signal: CancelSignal,
  ): AsyncGenerator<T, void, void> {
    const endpoints = this.#endpoints;
    const { feed, leave } = this.#join(tables);
    // The reader may never ask for another result.
    signal.addEventListener("abort", leave);
    try {
      for (let seen = 0; ;) {
        await feed.waiters.until(() => endpoints.isClosed || feed.failure !== null || feed.events > seen, {
          signal,
        });
        if (signal.aborted) throw signal.reason;
        if (endpoints.isClosed) return;
        if (feed.failure !== null) throw feed.failure;
        const { events } = feed;
        const { busyCalls } = this.#router;
        let result: T;
        try {
          result = await query();
        } catch (error) {
          if (endpoints.isClosed) return;
          // Each ORM has errors of its own, so only the router can tell that it found no replica meanwhile.
          if (this.#router.busyCalls === busyCalls) throw error;
          await sleep(endpoints.transport.clock, RETRY_MS, signal);
          continue;
        }
        seen = events;
        yield result;
      }
    } finally {
      leave();
    }
  }

  #join(tables: readonly string[]): { feed: ChangeFeed; leave(): void } {
    const key = JSON.stringify(tables);
    const running = this.#feeds.get(key);
    const feed = running?.failure === null ? running : new ChangeFeed(this.#endpoints, tables);
    this.#feeds.set(key, feed);
    const leave = (): void => {
      feed.users.delete(leave);
      if (feed.users.size > 0) return;
      feed.stop();
      if (this.#feeds.get(key) === feed) this.#feeds.delete(key);
    };
    feed.users.add(leave);
    return { feed, leave };
  }
}

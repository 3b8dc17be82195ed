// Follows the server-sent events for some tables, from whichever replica works. Each new subscription begins with an
// event, so no commit is missed between two of them. Rule: it waits for a replica for any time, but fails if replicas
// answer queries and still no events arrive.

import { sleep } from "../../base/wait.js";
import { Waiters } from "../../library/for-products/threads.js";
import { CHANGE_LINE, HEARTBEAT_MS, WATCH_PATH } from "../../sql/hrana/extensions.js";
import { SqlError } from "../../sql/queries/sql-error.js";
import { readAnswer, tooOld } from "./answers.js";
import { afterAwake, type Endpoint } from "./endpoint.js";
import type { Endpoints } from "./endpoints.js";
import { MISCONFIGURED, type Miss, missOfAnswer, missOfEnd, missOfFailure } from "./misses.js";
import { bodyOf } from "./transport.js";

const MAX_SILENCE_MS = 3 * HEARTBEAT_MS;
const RETRY_MS = 100;
/** It fails after so many subscriptions in a row without an event, if these have also taken `failoverTimeoutMs`. */
const MAX_FRUITLESS = 3;
/** The same once events have arrived. Then the route was right, and a few broken connections are the likelier cause. */
const MAX_FRUITLESS_LATER = 10;

export class ChangeFeed {
  readonly #endpoints: Endpoints;
  readonly #stopping = new AbortController();
  #tables: readonly string[];
  /** The latest subscriptions that gave no event, although their replica answered queries. */
  #fruitless = { count: 0, since: 0 };
  readonly waiters: Waiters;
  events = 0;
  /** Why it has ended by itself. */
  failure: unknown = null;
  readonly users = new Set<object>();

  /** Without `tables`, every commit counts. It runs until `stop`. */
  constructor(endpoints: Endpoints, tables: readonly string[]) {
    this.#endpoints = endpoints;
    this.#tables = tables;
    this.waiters = new Waiters(endpoints.transport.clock);
    this.#follow().catch((error: unknown) => {
      this.failure = error;
      this.waiters.wake();
    });
  }

  stop(): void {
    this.#stopping.abort();
    this.waiters.wake();
  }

  async #follow(): Promise<void> {
    const endpoints = this.#endpoints;
    const { clock } = endpoints.transport;
    const { signal } = this.#stopping;
    for (; !signal.aborted; await sleep(clock, RETRY_MS, signal)) {
      const token = endpoints.options.token();
      const endpoint = await endpoints
        .choose(clock.now() + endpoints.options.failoverTimeoutMs, signal)
        .catch(nullIfBusy);
      if (endpoint === null || signal.aborted) continue;
      const { error, next } = await this.#judgedSubscription(endpoint, token);
      if (signal.aborted) return;
      if (next !== "fail") endpoint.problem = error;
      // A watch that has worked waits until its new replica has room.
      else if (error.code === "TOO_MANY_WATCHES" && this.events > 0) await sleep(clock, HEARTBEAT_MS, signal);
      else if (error.code !== "NO_SUCH_TABLE") throw error.code === "NOT_FOUND" ? tooOld("watch") : error;
      else if (this.events === 0) throw new TypeError(error.message);
      // The table existed when the watch began, so a migration may be rebuilding it.
      else this.#tables = [];
    }
  }

  /** Like `#subscribe`, but the miss is final if the fault is with the way of the events, and not with the replica. */
  async #judgedSubscription(endpoint: Endpoint, token: string): Promise<Miss> {
    const { transport, options } = this.#endpoints;
    const { events } = this;
    if (this.#fruitless.count === 0) this.#fruitless.since = transport.clock.now();
    const miss = await this.#subscribe(endpoint, token);
    const isFruitless = this.events === events && miss.next !== "fail" && !this.#stopping.signal.aborted;
    this.#fruitless.count = isFruitless && (await endpoint.works(token)) ? this.#fruitless.count + 1 : 0;
    const { count, since } = this.#fruitless;
    if (count > 0 && events === 0 && miss.ifReplicaWorks !== undefined) return miss.ifReplicaWorks;
    const maxFruitless = events === 0 ? MAX_FRUITLESS : MAX_FRUITLESS_LATER;
    if (count < maxFruitless || transport.clock.now() < since + options.failoverTimeoutMs) return miss;
    const error = new SqlError(
      MISCONFIGURED,
      `queries work, but a watch gets no events: let a proxy pass ${WATCH_PATH} on without buffering it (${miss.error.message})`,
    );
    return { ...miss, error, next: "fail" };
  }

  /** Resolves with why the events have ended. */
  async #subscribe({ url }: Endpoint, token: string): Promise<Miss> {
    const { transport } = this.#endpoints;
    const controller = new AbortController();
    const abort = (): void => controller.abort(new Error(`no event within ${MAX_SILENCE_MS / 1000} s`));
    this.#stopping.signal.addEventListener("abort", abort);
    let stopTimer = afterAwake(transport.clock, MAX_SILENCE_MS, abort);
    try {
      const query = new URLSearchParams(this.#tables.map((table): [string, string] => ["table", table]));
      const reply = await transport.send({
        url,
        path: `${WATCH_PATH}?${query}`,
        token,
        signal: controller.signal,
      });
      const refusal = reply.status === 200 ? null : readAnswer(url, reply.status, await bodyOf(reply));
      if (refusal !== null && "error" in refusal) return refusal;
      const before = this.events;
      let hasText = false;
      let unfinished = "";
      for await (const piece of reply.pieces) {
        hasText = true;
        const events = (unfinished + piece).split("\n\n");
        unfinished = events.pop()!;
        this.events += events.filter((event) => event.startsWith(CHANGE_LINE)).length;
        if (this.events === before) continue;
        stopTimer();
        stopTimer = afterAwake(transport.clock, MAX_SILENCE_MS, abort);
        this.waiters.wake();
      }
      // A replica begins with an event.
      return hasText && this.events === before
        ? missOfAnswer(url, reply.status, {})
        : missOfEnd(url, "the replica closed the watch", false);
    } catch (error) {
      return missOfFailure(url, error, controller.signal);
    } finally {
      stopTimer();
      this.#stopping.signal.removeEventListener("abort", abort);
    }
  }
}

function nullIfBusy(error: unknown): null {
  if (error instanceof SqlError && error.code === "SQLITE_BUSY") return null;
  throw error;
}

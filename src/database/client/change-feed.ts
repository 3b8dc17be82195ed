// Follows the server-sent events for some tables, from whichever replica works. Each new subscription begins with an
// event, so no commit is missed between two of them.
import { messageOf } from "../../base/thrown.js";
import { sleep } from "../../base/wait.js";
import { Waiters } from "../../library/for-products/threads.js";
import { CHANGE_LINE, HEARTBEAT_MS, WATCH_PATH } from "../../sql/hrana/extensions.js";
import { busy, type SqlError } from "../../sql/queries/sql-error.js";
import { readAnswer, tooOld } from "./answers.js";
import { afterAwake, type Endpoint } from "./endpoint.js";
import type { Endpoints } from "./endpoints.js";
import { bodyOf } from "./transport.js";

const MAX_SILENCE_MS = 3 * HEARTBEAT_MS;
const RETRY_MS = 100;
/** A proxy that does not pass the route on answers with these, whichever replica is behind it. */
const BLOCKED_BY_PROXY = [403, 404];

export class ChangeFeed {
  readonly #endpoints: Endpoints;
  readonly #stopping = new AbortController();
  #tables: readonly string[];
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
    const { signal } = this.#stopping;
    for (; !signal.aborted; await sleep(endpoints.transport.clock, RETRY_MS, signal)) {
      const token = endpoints.options.token();
      const endpoint = await endpoints.choose(Number.POSITIVE_INFINITY, signal);
      if (signal.aborted) return;
      const { error, isOfReplica } = await this.#subscribe(endpoint, token);
      if (signal.aborted) return;
      if (isOfReplica) endpoint.problem = error;
      // A watch that has worked waits until its new replica has room.
      else if (error.code === "TOO_MANY_WATCHES" && this.events > 0)
        await sleep(endpoints.transport.clock, HEARTBEAT_MS, signal);
      else if (error.code !== "NO_SUCH_TABLE") throw error.code === "NOT_FOUND" ? tooOld("watch") : error;
      else if (this.events === 0) throw new TypeError(error.message);
      // The table existed when the watch began, so a migration may be rebuilding it.
      else this.#tables = [];
    }
  }

  /** Resolves with why the events have ended. */
  async #subscribe({ url }: Endpoint, token: string): Promise<{ error: SqlError; isOfReplica: boolean }> {
    const { transport } = this.#endpoints;
    const controller = new AbortController();
    const abort = (): void => controller.abort();
    this.#stopping.signal.addEventListener("abort", abort);
    let stopTimer = afterAwake(transport.clock, MAX_SILENCE_MS, abort);
    let cause = "the replica closed the watch";
    try {
      const query = new URLSearchParams(this.#tables.map((table): [string, string] => ["table", table]));
      const reply = await transport.send({
        url,
        path: `${WATCH_PATH}?${query}`,
        token,
        signal: controller.signal,
      });
      const refusal = reply.status === 200 ? null : readAnswer(url, reply.status, await bodyOf(reply));
      if (refusal !== null && "error" in refusal)
        return {
          error: refusal.error,
          isOfReplica: refusal.isOfReplica && (this.events > 0 || !BLOCKED_BY_PROXY.includes(reply.status)),
        };
      let unfinished = "";
      for await (const piece of reply.pieces) {
        stopTimer();
        stopTimer = afterAwake(transport.clock, MAX_SILENCE_MS, abort);
        const events = (unfinished + piece).split("\n\n");
        unfinished = events.pop()!;
        this.events += events.filter((event) => event.startsWith(CHANGE_LINE)).length;
        this.waiters.wake();
      }
    } catch (error) {
      cause = messageOf(error);
    } finally {
      stopTimer();
      this.#stopping.signal.removeEventListener("abort", abort);
    }
    return { error: busy(`${url}: ${cause}`), isOfReplica: true };
  }
}

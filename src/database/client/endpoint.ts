// One replica, as its client sees it. A statement may take minutes, so no request has a timeout. Instead, the replica
// is probed while requests are slow, and they are given up only if it answers nothing at all.

import type { CancelSignal } from "../../base/cancel.js";
import type { Timers } from "../../base/clock.js";
import { every } from "../../base/wait.js";
import { busy, type SqlError } from "../../sql/queries/sql-error.js";
import { type Answer, firstErrorIn, readAnswer } from "./answers.js";
import { CallQueue } from "./call-queue.js";
import { type Miss, missOfFailure } from "./misses.js";
import { bodyOf, type Exchange, type Transport } from "./transport.js";

const TICK_MS = 500;
const PROBE_TIMEOUT_MS = 4000;
/** The first tick of a request only begins to probe. */
const MAX_SILENT_TICKS = 1 + PROBE_TIMEOUT_MS / TICK_MS;
/** The default of `maxStreams`, for ports that do not announce theirs. */
const DEFAULT_MAX_STREAMS = 1000;
/** Reads are linearizable, so this succeeds only on a replica that has its state and a majority. */
const PROBE = {
  path: "/v2/pipeline",
  body: JSON.stringify({ requests: [{ type: "execute", stmt: { sql: "SELECT 1" } }, { type: "close" }] }),
};

export type Request = Pick<Exchange, "path" | "token" | "body" | "mayWait">;

/** Like a timer, but it counts ticks, so the time for which the program blocks its own event loop does not count. */
export function afterAwake(clock: Timers, ms: number, task: () => void): () => void {
  let leftMs = ms;
  const stop = every(clock, TICK_MS, () => {
    leftMs -= TICK_MS;
    if (leftMs > 0) return;
    stop();
    task();
  });
  return stop;
}

export class Endpoint {
  readonly url: string;
  readonly #transport: Transport;
  #probing: Promise<void> | null = null;
  #probedAt = Number.NEGATIVE_INFINITY;
  /** This counts its replies of any kind. */
  #replies = 0;
  /** When the latest request was sent that it has answered with results. */
  confirmedAt = Number.NEGATIVE_INFINITY;
  /** Once it has answered with results, its URL is known to be right. */
  hasWorked = false;
  /** For calls that begin a stream. The others must not wait, because these may be waiting for their transaction. */
  readonly queue = new CallQueue(maxCallsOf(DEFAULT_MAX_STREAMS));
  /** Why it gets no new streams. Only a probe clears this. */
  problem: SqlError | null;

  constructor(url: string, transport: Transport) {
    this.url = url;
    this.#transport = transport;
    this.problem = busy(`${url} has not answered yet`);
  }

  async post(request: Request, gone?: CancelSignal): Promise<Answer | Miss> {
    const { clock } = this.#transport;
    const controller = new AbortController();
    const abort = (): void => controller.abort(gone?.reason);
    gone?.addEventListener("abort", abort);
    let replies = this.#replies;
    let silentTicks = 0;
    const stopProbes = every(clock, TICK_MS, () => {
      silentTicks = replies === this.#replies ? silentTicks + 1 : 0;
      replies = this.#replies;
      if (silentTicks >= MAX_SILENT_TICKS) controller.abort(silence());
      else if (clock.now() >= this.#probedAt + TICK_MS) void this.probe(request.token);
    });
    const outcome = await this.#exchange(request, controller.signal);
    stopProbes();
    gone?.removeEventListener("abort", abort);
    if (!("error" in outcome) || outcome.next === "fail" || gone?.aborted) return outcome;
    if (outcome.ifReplicaWorks !== undefined && (await this.works(request.token)))
      return outcome.ifReplicaWorks;
    this.problem = outcome.error;
    return outcome;
  }

  /** Whether it passes a probe that begins after this call. */
  async works(token: string): Promise<boolean> {
    await this.#probing;
    await this.probe(token);
    return this.problem === null;
  }

  /** For a request that is answered at once. */
  async tell(request: Request): Promise<Answer | Miss> {
    const controller = new AbortController();
    const stop = afterAwake(this.#transport.clock, PROBE_TIMEOUT_MS, () => controller.abort(silence()));
    return this.#exchange(request, controller.signal).finally(stop);
  }

  /** Brings `problem` up to date. */
  probe(token: string): Promise<void> {
    this.#probing ??= this.#probe(token).finally(() => {
      this.#probing = null;
    });
    return this.#probing;
  }

  async #probe(token: string): Promise<void> {
    const { clock } = this.#transport;
    const startedAt = clock.now();
    this.#probedAt = startedAt;
    // During an election the probe waits too, but this route needs no majority.
    const stopAsking = every(clock, 2 * TICK_MS, () => void this.tell({ path: "/health", token }));
    const outcome = await this.tell({ ...PROBE, token }).finally(stopAsking);
    const failure = "error" in outcome ? outcome.error : firstErrorIn(outcome);
    if (failure !== undefined || this.confirmedAt >= startedAt) this.problem = failure ?? null;
  }

  async #exchange(request: Request, signal: AbortSignal): Promise<Answer | Miss> {
    const outcome = await this.#sendOnce(request, signal);
    // A port that does this twice has no room at all, which is a reason to fail over.
    return "error" in outcome && outcome.next === "resend" ? this.#sendOnce(request, signal) : outcome;
  }

  async #sendOnce(request: Request, signal: AbortSignal): Promise<Answer | Miss> {
    const { url } = this;
    const sentAt = this.#transport.clock.now();
    try {
      const reply = await this.#transport.send({ ...request, url, signal });
      this.#replies += 1;
      const outcome = readAnswer(url, reply.status, await bodyOf(reply));
      this.hasWorked ||= "body" in outcome;
      if (reply.maxStreams !== undefined) this.queue.maxRunning = maxCallsOf(reply.maxStreams);
      if (reply.isDraining) {
        this.problem = busy(`${url} is shutting down`);
        this.confirmedAt = Number.NEGATIVE_INFINITY;
      } else if ("body" in outcome) this.confirmedAt = Math.max(this.confirmedAt, sentAt);
      return outcome;
    } catch (thrown) {
      return missOfFailure(url, thrown, signal);
    }
  }
}

/** One stream is left for probes. */
function maxCallsOf(maxStreams: number): number {
  return Math.max(1, maxStreams - 1);
}

function silence(): Error {
  return new Error(`no answer within ${PROBE_TIMEOUT_MS / 1000} s`);
}

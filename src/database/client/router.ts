// Takes each pipeline to a replica. Rules: a pipeline is sent again only if it is certain to have committed nothing,
// and otherwise fails with `OUTCOME_UNKNOWN`; and a stream that one replica keeps is over after its first miss.

import type { CancelSignal } from "../../base/cancel.js";
import { inTime, sleep } from "../../base/wait.js";
import { OutcomeUnknown } from "../../library/for-products/errors.js";
import { isOfTransaction, stateIn } from "../../sql/hrana/baton.js";
import type { Pipeline } from "../../sql/hrana/requests.js";
import { sqlErrorOf } from "../../sql/queries/replica-errors.js";
import { busy, clientHasGone, SqlError } from "../../sql/queries/sql-error.js";
import { type Answer, errorsIn, firstErrorIn } from "./answers.js";
import {
  beginsTransaction,
  noneHasCommitted,
  OF_SICK_REPLICA,
  type Place,
  possibleCommits,
} from "./effects.js";
import type { Endpoint } from "./endpoint.js";
import { clientClosed, type Endpoints } from "./endpoints.js";
import { type Miss, missOfEnd } from "./misses.js";

/**
 * A write goes only to a replica that has answered this recently. One that stops in order says so in its answers for
 * longer than that, so no write meets the closing of its port.
 */
export const CONFIRMED_FOR_MS = 1000;
const RETRY_MS = 50;
const CLOSE_MS = 1000;
/** With the default timeout, a transaction that has been silent for this long no longer has the lock. */
const FORGOTTEN_AFTER_MS = 5000;
/** Programs forget streams, which their replicas have long closed by the time that there are so many. */
const MAX_KEPT_STREAMS = 65_536;

export interface Call {
  readonly path: string;
  readonly body: string;
  /** What `body` says. */
  readonly pipeline: Pipeline;
  readonly gone?: CancelSignal | undefined;
  onSending?(route: Route): void;
}

export interface Route {
  readonly endpoint: Endpoint;
  readonly token: string;
}

interface KeptStream extends Route {
  readonly storedSql: Map<number, string>;
}

export function streamLost(cause: string): SqlError {
  return busy(
    `the transaction or the temporary tables were lost, and their changes were not committed: run it again (${cause})`,
  );
}

export class Router {
  readonly #endpoints: Endpoints;
  /** The streams that only one replica can continue, by their batons, oldest first. */
  readonly #kept = new Map<string, KeptStream & { readonly silentSince: number }>();
  readonly #running = new Set<Promise<unknown>>();
  /** This counts the calls that have failed for lack of a replica or a majority. A live query then tries again. */
  busyCalls = 0;

  constructor(endpoints: Endpoints) {
    this.#endpoints = endpoints;
  }

  /** After any error but `OUTCOME_UNKNOWN`, the pipeline has committed nothing. */
  async send(call: Call): Promise<Answer | SqlError> {
    if (this.#endpoints.isClosed) return clientClosed();
    const sending = beginsStream(call.pipeline)
      ? this.#sendAnywhere(call)
      : this.#continue(call.pipeline.baton!, call);
    const outcome = await this.#track(sending).catch(sqlErrorOf);
    const error = outcome instanceof SqlError ? outcome : firstErrorIn(outcome);
    if (error !== undefined && (OF_SICK_REPLICA.includes(error.code) || error.code === "OUTCOME_UNKNOWN"))
      this.busyCalls += 1;
    return outcome;
  }

  /** Whether a transaction on another replica than `beside` has been waiting for the program since `time`. */
  hasSilentTransaction(beside: Endpoint, time: number): boolean {
    for (const [baton, { endpoint, silentSince }] of this.#kept)
      if (
        endpoint !== beside &&
        silentSince <= time &&
        silentSince > time - FORGOTTEN_AFTER_MS &&
        isOfTransaction(baton)
      )
        return true;
    return false;
  }

  /** Rolls back its transaction. If the replica does not hear of that, the transaction expires. */
  closeStream(baton: string | null): void {
    const stream = baton === null ? undefined : this.#take(baton);
    if (stream !== undefined) this.#tellClosed(baton, stream);
  }

  async close(): Promise<void> {
    this.#endpoints.close();
    for (const baton of this.#kept.keys()) this.closeStream(baton);
    await this.settle();
    this.#endpoints.transport.close();
  }

  /** Gives the running calls, and the streams that are being closed, a moment to end. */
  async settle(): Promise<void> {
    const untilIdle = async (): Promise<void> => {
      while (this.#running.size > 0) await Promise.allSettled(this.#running);
    };
    await inTime(this.#endpoints.transport.clock, CLOSE_MS, untilIdle());
  }

  async #sendAnywhere(call: Call): Promise<Answer> {
    const endpoints = this.#endpoints;
    const { clock } = endpoints.transport;
    const { pipeline, gone } = call;
    const storedSql = new Map<number, string>();
    const commits = possibleCommits(pipeline.requests, false, storedSql);
    const tried = new Set<Endpoint>();
    let deadline = clock.now() + endpoints.options.failoverTimeoutMs;
    for (; ; await sleep(clock, RETRY_MS, gone)) {
      const token = endpoints.options.token();
      const endpoint = await endpoints.choose(deadline, gone);
      const chosenAt = clock.now();
      const outcome = await endpoint.queue.run(
        () => this.#begin(call, { endpoint, token, storedSql }, commits),
        gone,
      );
      // A replica's own timeouts may be as long as ours, and would leave no time to try another.
      if (!tried.has(endpoint)) deadline += clock.now() - chosenAt;
      tried.add(endpoint);
      if (outcome === null) continue;
      const hasTime = clock.now() < deadline && !gone?.aborted;
      if ("error" in outcome) {
        if (outcome.mayHaveRun && commits.length > 0) throw unknownAfter(outcome);
        if (outcome.next !== "fail" && hasTime) continue;
        throw outcome.error.code === "STREAM_EXPIRED"
          ? streamLost(outcome.error.message)
          : finalErrorOf(outcome);
      }
      if (firstErrorIn(outcome)?.code !== "SQLITE_BUSY") return outcome;
      if (endpoint.problem === null) await endpoint.probe(token);
      if (endpoint.problem === null || !hasTime || !noneHasCommitted(commits, outcome)) return outcome;
      this.closeStream(outcome.baton);
    }
  }

  /** Resolves with null if the call was not sent, because the replica has turned out not to work. */
  async #begin(call: Call, stream: KeptStream, commits: readonly Place[]): Promise<Answer | Miss | null> {
    const { endpoint, token } = stream;
    const needsConfirmation = commits.length > 0 || beginsTransaction(call.pipeline.requests);
    const isStale = this.#endpoints.transport.clock.now() > endpoint.confirmedAt + CONFIRMED_FOR_MS;
    if (needsConfirmation && isStale && endpoint.problem === null) await endpoint.probe(token);
    if (call.gone?.aborted) throw clientHasGone();
    if (endpoint.problem !== null || this.#endpoints.isClosed) return null;
    return this.#post(call, stream, commits);
  }

  async #continue(baton: string, call: Call): Promise<Answer> {
    const { pipeline, gone } = call;
    if (gone?.aborted) this.closeStream(baton);
    const stream = this.#take(baton);
    if (stream === undefined) throw streamLost("an earlier request has failed");
    const commits = possibleCommits(pipeline.requests, isOfTransaction(baton), stream.storedSql);
    const outcome = await this.#post(call, stream, commits);
    if ("body" in outcome) {
      // The program is about to try again.
      if (firstErrorIn(outcome)?.code === "SQLITE_BUSY") void stream.endpoint.probe(stream.token);
      return outcome;
    }
    this.#tellClosed(baton, stream);
    if (outcome.mayHaveRun && commits.length > 0) throw unknownAfter(outcome);
    if (this.#endpoints.isClosed) throw clientClosed();
    throw outcome.next !== "fail" || outcome.error.code === "STREAM_EXPIRED"
      ? streamLost(outcome.error.message)
      : outcome.error;
  }

  /** An answer in which a statement has failed because its replica is closing counts as a miss. */
  async #post(call: Call, stream: KeptStream, commits: readonly Place[]): Promise<Answer | Miss> {
    const { path, body, gone } = call;
    const { endpoint, token } = stream;
    call.onSending?.(stream);
    const outcome = await endpoint.post({ path, token, body, mayWait: beginsStream(call.pipeline) }, gone);
    if ("error" in outcome) return outcome;
    this.#keep(outcome, stream, gone);
    if (!errorsIn(outcome).some(({ code }) => code === "CLOSED")) return outcome;
    this.closeStream(outcome.baton);
    const miss = missOfEnd(endpoint.url, "the replica is shutting down", !noneHasCommitted(commits, outcome));
    endpoint.problem = miss.error;
    return miss;
  }

  #keep({ baton, base_url }: Answer, stream: KeptStream, gone: CancelSignal | undefined): void {
    if (baton === null || stateIn(baton) !== null) return;
    this.#kept.set(baton, {
      ...stream,
      silentSince: this.#endpoints.transport.clock.now(),
      endpoint: this.#endpoints.ownerOf(stream.endpoint, base_url),
    });
    if (this.#kept.size > MAX_KEPT_STREAMS) this.closeStream(this.#kept.keys().next().value!);
    if (gone?.aborted || this.#endpoints.isClosed) this.closeStream(baton);
  }

  #take(baton: string): KeptStream | undefined {
    const stream = this.#kept.get(baton);
    this.#kept.delete(baton);
    return stream;
  }

  #tellClosed(baton: string | null, { endpoint, token }: Route): void {
    const body = JSON.stringify({ baton, requests: [{ type: "close" }] });
    void this.#track(endpoint.tell({ path: "/v2/pipeline", token, body }));
  }

  #track<T>(work: Promise<T>): Promise<T> {
    this.#running.add(work);
    return work.finally(() => this.#running.delete(work));
  }
}

/** Whether any replica can take it. */
function beginsStream({ baton }: Pipeline): boolean {
  return baton === null || stateIn(baton) !== null;
}

function unknownAfter({ error }: Miss): OutcomeUnknown {
  return new OutcomeUnknown(error.message);
}

/** A replica that has worked a moment ago may do so again, whatever has answered in its place. */
function finalErrorOf({ error, next }: Miss): SqlError {
  return next === "fail" || error.code === "UNAUTHORIZED" ? error : busy(error.message);
}

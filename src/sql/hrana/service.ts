// Hrana over HTTP with JSON, apart from how requests arrive: its routes, and the streams that batons stand for.

import type { CancelSignal } from "../../base/cancel.js";
import { shortLived } from "../../base/short-lived.js";
import { AnswerRows, inPieces } from "./answer-rows.js";
import type { Backend } from "./backend.js";
import { batonOf, stateIn } from "./baton.js";
import { BadRequest, type Pipeline, readPipeline } from "./requests.js";
import { cursorJson, type PipelineResponse, pipelineJson } from "./responses.js";
import { Stream } from "./stream.js";

export interface ServiceLimits {
  /** The rows in one answer may have roughly this many bytes. */
  readonly maxAnswerBytes: number;
  /** This limits the streams that have a request running, an open transaction, temporary objects or stored SQL. */
  readonly maxStreams: number;
}

export interface HttpAnswer {
  readonly status: number;
  /** JSON, or nothing. */
  readonly body: string;
  /** Takes the place of `body`, for a caller that has asked for it. That caller must free the rows. */
  readonly large?: { readonly pieces: Generator<string>; readonly rows: Pick<AnswerRows, "disown" | "free"> };
  /** What `body` says, if a pipeline has run. */
  readonly pipeline?: PipelineResponse;
}

/** A stream outlives its idle transaction by this much, so that its client is told what has happened. */
export const LINGER_MS = 30_000;
const MOST_SPENT_BATONS = 10_000;
const EXPIRED_BATON = "expired";
const PIPELINES = ["/v2/pipeline", "/v3/pipeline"];
export const CURSOR = "/v3/cursor";
/** Clients ask for these to learn the versions. */
const PROBES = ["/health", "/v2", "/v3"];

export function refusal(status: number, code: string, message: string): HttpAnswer {
  // The client for Go looks for `error`.
  return { status, body: JSON.stringify({ message, code, error: message }) };
}

export function closedRefusal(): HttpAnswer {
  return refusal(503, "CLOSED", "the database is closed");
}

/** Throws any other error again. */
function refusalOfBadRequest(error: unknown): HttpAnswer {
  if (!(error instanceof BadRequest)) throw error;
  return refusal(400, "PROTO_ERROR", error.message);
}

export function workHasEnded(): HttpAnswer {
  return refusal(
    400,
    "STREAM_EXPIRED",
    "the fetch that exclusively() provides cannot be used after the callback has finished: use database.fetch",
  );
}

export function isPipeline(method: string, path: string): boolean {
  return method === "POST" && PIPELINES.includes(path);
}

/** Null for a pipeline or a cursor. */
export function answerWithoutSql(method: string, path: string): HttpAnswer | null {
  if (method === "GET" && PROBES.includes(path)) return { status: 200, body: "" };
  if (method === "POST" && (PIPELINES.includes(path) || path === CURSOR)) return null;
  return refusal(
    404,
    "NOT_FOUND",
    "this database speaks Hrana 2 and 3 over HTTP with JSON: give its client a URL without a path",
  );
}

export function writerFor(path: string): (response: PipelineResponse) => Iterable<string> {
  return path === CURSOR ? cursorJson : pipelineJson;
}

export function textOf(parts: Iterable<string>): string {
  let text = "";
  for (const part of parts) text += part;
  return text;
}

export class HranaService {
  readonly #backend: Backend;
  readonly #limits: ServiceLimits;
  readonly #url: string | undefined;
  /**
   * Streams that have more state than a baton can carry wait here between requests, under their batons. Each answer has
   * a new baton, so the requests of a transaction cannot overtake or repeat each other.
   */
  readonly #waiting = new Map<string, { readonly stream: Stream; readonly timer: unknown }>();
  /** These idle batons have begun a transaction, oldest first. A client that repeats one has missed the answer. */
  readonly #spent = new Set<string>();
  /** This counts the streams that are running a request. With those in `#waiting`, they count towards `maxStreams`. */
  #running = 0;
  /** Once this is set, new pipelines are refused, and `#waiting` stays empty. */
  #isClosed = false;
  #isDraining = false;

  /** `url` is where clients must continue a stream that only this replica has. */
  constructor(backend: Backend, limits: ServiceLimits, url?: string) {
    this.#backend = backend;
    this.#limits = limits;
    this.#url = url;
    const { replica } = backend;
    // Its timers would keep the process alive.
    const stopObserving = replica.waiters.observe(() => {
      if (!replica.isOpen) this.close();
      if (this.#isClosed) stopObserving();
    });
  }

  /** `gone` says that the client no longer waits for the answer. A new stream gets its session from `backend`. */
  async answer(
    method: string,
    path: string,
    body: string,
    gone?: CancelSignal,
    takesPieces = false,
    backend = this.#backend,
  ): Promise<HttpAnswer> {
    const plain = answerWithoutSql(method, path);
    if (plain !== null) return plain;
    // Waiting here would keep the text, which may be large, for as long as the pipeline runs.
    try {
      const pipeline = readPipeline(body, path === CURSOR);
      return this.#run(pipeline, writerFor(path), gone, takesPieces, backend).catch(refusalOfBadRequest);
    } catch (error) {
      return refusalOfBadRequest(error);
    }
  }

  /** Takes over a stream whose client has got this baton elsewhere. */
  adopt(baton: string, stream: Stream): void {
    if (this.#isClosed) stream.close();
    else this.#awaitRequest(baton, stream);
  }

  /** Rolls back the transaction of the stream that has this baton, if any. */
  closeStream(baton: string | null): void {
    this.#take(baton)?.close();
  }

  /** Whether closing it now would cost no client a call, a transaction or a temporary table. */
  get isIdle(): boolean {
    return (
      this.#running === 0 && [...this.#waiting.values()].every(({ stream }) => stream.idleState !== null)
    );
  }

  /** From now on, only the streams that it keeps can go on. */
  drain(): void {
    this.#isDraining = true;
  }

  /** Rolls back all transactions. Requests that are running get their answers. */
  close(): void {
    this.#isClosed = true;
    for (const baton of this.#waiting.keys()) this.closeStream(baton);
  }

  async #run(
    request: Pipeline,
    write: (response: PipelineResponse) => Iterable<string>,
    gone: CancelSignal | undefined,
    takesPieces: boolean,
    backend: Backend,
  ): Promise<HttpAnswer> {
    const { maxAnswerBytes, maxStreams } = this.#limits;
    if (this.#isClosed) return closedRefusal();
    const { baton } = request;
    const kept = this.#take(baton);
    if (kept === undefined && this.#isDraining) return closedRefusal();
    if (kept === undefined && this.#running + this.#waiting.size >= maxStreams)
      return refusal(503, "SQLITE_BUSY", `${maxStreams} streams are open: close some, or raise maxStreams`);
    const stream = kept ?? this.#open(baton, backend);
    if (stream === undefined)
      return refusal(
        400,
        "STREAM_EXPIRED",
        "the stream has expired, or belongs to another replica: its transaction was not committed. Behind a load balancer, each replica must advertise its own URL",
      );
    stream.onBegin = shortLived(() => this.#spend(baton));
    const rows = new AnswerRows(this.#backend.memory);
    stream.onResult = shortLived((result) => rows.add(result));
    const abandon = (): void => stream.abandon();
    if (gone?.aborted) abandon();
    gone?.addEventListener("abort", abandon);
    this.#running += 1;
    try {
      const response = await stream.answer(request, maxAnswerBytes);
      const last = this.#isClosed && !stream.isClosed ? this.#batonAfterClose(stream) : null;
      if (this.#isClosed || gone?.aborted) stream.close();
      const next = stream.isClosed ? last : this.#keep(stream);
      const baseUrl = next !== null && this.#waiting.has(next) ? this.#url : undefined;
      const pipeline = { baton: next, baseUrl, ...response };
      if (takesPieces && rows.isLarge)
        return { status: 200, body: "", large: { pieces: inPieces(write(pipeline)), rows }, pipeline };
      const body = textOf(write(pipeline));
      rows.free();
      return { status: 200, body, pipeline };
    } catch (error) {
      rows.free();
      stream.close();
      throw error;
    } finally {
      gone?.removeEventListener("abort", abandon);
      this.#running -= 1;
    }
  }

  /**
   * Without a baton, some clients would continue on another replica with a new stream, which has neither their
   * transaction nor their pragmas.
   */
  #batonAfterClose({ idleState }: Stream): string {
    return idleState === null
      ? EXPIRED_BATON
      : batonOf(this.#backend.replica.options.randomHex(16), idleState);
  }

  #spend(baton: string | null): void {
    if (baton === null || stateIn(baton) === null) return;
    this.#spent.add(baton);
    if (this.#spent.size > MOST_SPENT_BATONS) this.#spent.delete(this.#spent.values().next().value!);
  }

  /** Undefined if the baton is that of a transaction. */
  #open(baton: string | null, backend: Backend): Stream | undefined {
    if (baton !== null && this.#spent.has(baton)) return undefined;
    const state = baton === null ? undefined : stateIn(baton);
    const session = state === null ? undefined : backend.open(state);
    return session && new Stream(session);
  }

  #keep(stream: Stream): string {
    const { options } = this.#backend.replica;
    const { idleState } = stream;
    const baton = batonOf(options.randomHex(16), idleState, !stream.isAutocommit, stream.hasLock);
    if (idleState === null || stream.hasStoredSql) this.#awaitRequest(baton, stream);
    return baton;
  }

  #awaitRequest(baton: string, stream: Stream): void {
    const { replica, idleTransactionMs } = this.#backend;
    const { clock } = replica;
    const expiresAt = clock.now() + idleTransactionMs + LINGER_MS + stream.extraSilenceMs;
    const timer = clock.at(expiresAt, () => this.closeStream(baton));
    this.#waiting.set(baton, { stream, timer });
  }

  #take(baton: string | null): Stream | undefined {
    const waiting = baton === null ? undefined : this.#waiting.get(baton);
    if (waiting === undefined) return undefined;
    this.#waiting.delete(baton!);
    this.#backend.replica.clock.cancel(waiting.timer);
    return waiting.stream;
  }
}

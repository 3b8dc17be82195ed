// What all calls have in common, over any transport: the `hasleader` check, errors as codes and texts, and metrics.
import type { CancelSignal } from "../../../base/cancel.js";
import { doublingBounds, Histogram } from "../../../base/histogram.js";
import { GrpcCode, GrpcError } from "../../../transport/grpc/codes.js";
import { CallSignal } from "./call-signal.js";
import { failureOf, notForLearners, refused, stopped } from "./errors.js";
import {
  BadMessage,
  type CallContext,
  type ExchangeMethod,
  type Method,
  type RawExchange,
  type StreamMethod,
  type UnaryCall,
  type UnaryMethod,
} from "./service.js";

/** How the calls of a method ended, by status code. */
export interface MethodCounts {
  readonly path: string;
  readonly kind: Method["kind"];
  started: number;
  readonly ended: Map<number, number>;
  receivedBytes: number;
  sentBytes: number;
  /** Duration of the calls. */
  readonly seconds: Histogram;
  /** The same for unary calls by their outcome, with the bounds of etcd's own metric. */
  readonly succeeded: Histogram;
  readonly failed: Histogram;
}

/** A member without a vote answers only these calls, as in etcd, and of `Range` only serializable ones. */
const FOR_LEARNERS: ReadonlySet<string> = new Set([
  "/etcdserverpb.KV/Range",
  "/etcdserverpb.Maintenance/Status",
  "/etcdserverpb.Maintenance/Snapshot",
]);

/** The same as in gRPC's Go middleware. */
const SECONDS_BOUNDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];
const REQUEST_BOUNDS = doublingBounds(0.001, 14);

export interface DispatchOptions {
  /** Why a call whose client needs a leader is refused; null: it is not. */
  refusalWithoutLeader(isStream: boolean): GrpcError | null;
  /** Whether this member has no vote. */
  isLearner(): boolean;
  /** Called with errors that a replica never returns, which are bugs. The call ends with `Unknown`. */
  onBug(error: unknown, path: string): void;
}

/** What a transport knows about a call besides its request. */
export interface Origin {
  /** When the client or the server cancels the call, in the time of `performance.now()`. */
  readonly dueAt: number;
  metadata(key: string): string | undefined;
  /** Registers `cancel`, which is called when the client cancels the call (`isGone`) or its time is over. */
  onCancel(cancel: (isGone: boolean) => void): void;
  /** See `UnaryCall`. */
  liftTimeLimit(): void;
}

/** Where the outcome of a unary call goes. In the end either `reply` or `fail` is called. */
export interface Responder {
  /** See `UnaryCall`. It also resolves when the call is over. */
  sendParts(parts: readonly Uint8Array[], length: number): Promise<void>;
  /** With the response, or with what is left of it. */
  reply(response: Uint8Array): void;
  fail(code: number, message: string): void;
}

/** A call without an end of its own: the server may end it. */
interface OpenStream {
  readonly counts: MethodCounts;
  readonly since: number;
  readonly signal: CallSignal;
  readonly needsLeader: boolean;
  isCanceled: boolean;
  /** Why the server has ended it. */
  failure: GrpcError | null;
}

/** A client's timer started earlier than ours, because the request took time to arrive. */
const DEADLINE_TOLERANCE_MS = 100;

/** Every request creates one, so it is small. */
class OneCall implements UnaryCall {
  readonly request: Uint8Array;
  readonly signal: CallSignal;
  readonly #origin: Origin;
  readonly #responder: Responder;
  isCanceled: boolean;
  sentBytes: number;

  constructor(request: Uint8Array, origin: Origin, responder: Responder) {
    this.request = request;
    this.signal = new CallSignal();
    this.#origin = origin;
    this.#responder = responder;
    this.isCanceled = false;
    this.sentBytes = 0;
    origin.onCancel((isGone) => {
      this.isCanceled = isGone && !isPast(origin.dueAt);
      this.signal.abort();
    });
  }

  metadata(key: string): string | undefined {
    return this.#origin.metadata(key);
  }

  liftTimeLimit(): void {
    this.#origin.liftTimeLimit();
  }

  async sendParts(parts: readonly Uint8Array[], length: number): Promise<void> {
    const { signal } = this;
    if (!signal.aborted) await unlessAborted(this.#responder.sendParts(parts, length), signal);
    if (signal.aborted) throw signal.reason;
    for (const part of parts) this.sentBytes += part.length;
  }
}

export class Dispatch {
  readonly methods: ReadonlyMap<string, Method>;
  readonly counts: ReadonlyMap<string, MethodCounts>;
  readonly #options: DispatchOptions;
  readonly #streams: Set<OpenStream>;
  #isClosing: boolean;

  constructor(methods: readonly Method[], options: DispatchOptions) {
    this.methods = new Map(methods.map((method) => [method.path, method]));
    this.counts = new Map(methods.map((method) => [method.path, emptyCounts(method)]));
    this.#options = options;
    this.#streams = new Set();
    this.#isClosing = false;
  }

  /** Refuses new calls and ends streams. Other calls may finish. */
  close(): void {
    this.#isClosing = true;
    this.#endStreams(stopped(), () => true);
  }

  /** Ends the streams whose clients asked for a leader (`hasleader`). */
  leaderLost(failure: GrpcError): void {
    this.#endStreams(failure, ({ needsLeader }) => needsLeader);
  }

  #endStreams(failure: GrpcError, isMeant: (stream: OpenStream) => boolean): void {
    for (const stream of this.#streams) {
      if (!isMeant(stream)) continue;
      stream.failure ??= failure;
      stream.signal.abort();
    }
  }

  unary(method: UnaryMethod, request: Uint8Array, origin: Origin, responder: Responder): void {
    const since = performance.now();
    const counts = this.#begin(method, request);
    const call = new OneCall(request, origin, responder);
    this.#invoke(method, call, origin).then(
      (response) => {
        counts.sentBytes += call.sentBytes + response.length;
        count(counts, GrpcCode.ok);
        counts.succeeded.observe(countDuration(counts, since));
        responder.reply(response);
      },
      (error: unknown) => {
        const { code, message } = this.#fail(counts, error, call.isCanceled);
        counts.failed.observe(countDuration(counts, since));
        responder.fail(code, message);
      },
    );
  }

  #invoke(method: UnaryMethod, call: UnaryCall, origin: Origin): Promise<Uint8Array> {
    try {
      this.#admit(method, origin);
      return method.invoke(call.request, call);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Throws `GrpcError` only. */
  async *stream(method: StreamMethod, request: Uint8Array, origin: Origin): AsyncGenerator<Uint8Array> {
    const stream = this.#open(method, origin);
    stream.counts.receivedBytes += request.length;
    try {
      this.#admit(method, origin);
      for await (const response of method.invoke(request, { request, ...contextOf(origin, stream.signal) })) {
        stream.counts.sentBytes += response.length;
        yield response;
      }
      this.#complete(stream);
    } catch (error) {
      throw this.#fail(stream.counts, stream.failure ?? error, stream.isCanceled);
    } finally {
      this.#forget(stream);
    }
  }

  /** Resolves when the handler has ended the call well. Rejects with `GrpcError` only. */
  async exchange(method: ExchangeMethod, raw: RawExchange, origin: Origin): Promise<void> {
    const stream = this.#open(method, origin);
    const { counts, signal } = stream;
    const next = async (): Promise<Uint8Array | null> => {
      const message = await unlessAborted(raw.next(), signal);
      counts.receivedBytes += message?.length ?? 0;
      return message;
    };
    const sendAll: RawExchange["sendAll"] = async (messages) => {
      for (const parts of messages) for (const part of parts) counts.sentBytes += part.length;
      await unlessAborted(raw.sendAll(messages), signal);
    };
    try {
      this.#admit(method, origin);
      await method.invoke({ next, sendAll }, contextOf(origin, signal));
      this.#complete(stream);
    } catch (error) {
      throw this.#fail(counts, stream.failure ?? error, stream.isCanceled);
    } finally {
      this.#forget(stream);
    }
  }

  #open(method: Method, origin: Origin): OpenStream {
    const counts = this.counts.get(method.path)!;
    counts.started += 1;
    const stream: OpenStream = {
      counts,
      since: performance.now(),
      signal: new CallSignal(),
      needsLeader: needsLeader(origin),
      isCanceled: false,
      failure: null,
    };
    origin.onCancel((isGone) => {
      stream.isCanceled = isGone && !isPast(origin.dueAt);
      stream.signal.abort();
    });
    this.#streams.add(stream);
    return stream;
  }

  /** A handler that ended because of the signal has not said everything. */
  #complete({ counts, signal, failure }: OpenStream): void {
    if (signal.aborted) throw failure ?? signal.reason;
    count(counts, GrpcCode.ok);
  }

  #forget(stream: OpenStream): void {
    this.#streams.delete(stream);
    countDuration(stream.counts, stream.since);
  }

  #begin(method: Method, request: Uint8Array): MethodCounts {
    const counts = this.counts.get(method.path)!;
    counts.started += 1;
    counts.receivedBytes += request.length;
    return counts;
  }

  #admit({ path, kind }: Method, origin: Origin): void {
    if (this.#isClosing) throw stopped();
    if (this.#options.isLearner() && !FOR_LEARNERS.has(path)) throw notForLearners();
    const refusal = needsLeader(origin) ? this.#options.refusalWithoutLeader(kind !== "unary") : null;
    if (refusal !== null) throw refusal;
  }

  #fail(counts: MethodCounts, error: unknown, isCanceled: boolean): GrpcError {
    const failure = this.#failureOf(counts.path, error, isCanceled);
    count(counts, failure.code);
    return failure;
  }

  #failureOf(path: string, error: unknown, isCanceled: boolean): GrpcError {
    if (error instanceof BadMessage) {
      // Only transactions can contain themselves, and each level counts as an operation.
      if (error.message.includes("recursion limit")) return refused("tooManyOps");
      return new GrpcError(
        GrpcCode.internal,
        `grpc: failed to unmarshal the received message: ${error.message}`,
      );
    }
    const failure = failureOf(error, isCanceled);
    if (failure !== null) return failure;
    this.#options.onBug(error, path);
    return new GrpcError(GrpcCode.unknown, "etcdserver: internal error");
  }
}

/** Such a client has waited in vain, which counts as a timeout of the server, as in etcd. */
function isPast(deadline: number): boolean {
  return performance.now() >= deadline - DEADLINE_TOLERANCE_MS;
}

function needsLeader(origin: Origin): boolean {
  return origin.metadata("hasleader") === "true";
}

function contextOf(origin: Origin, signal: CancelSignal): CallContext {
  return { signal, metadata: (key) => origin.metadata(key) };
}

/** Resolves with null as soon as the signal comes. */
function unlessAborted<T>(outcome: Promise<T>, signal: CancelSignal): Promise<T | null> {
  if (signal.aborted) return Promise.resolve(null);
  return new Promise((resolve, reject) => {
    const onAbort = (): void => resolve(null);
    signal.addEventListener("abort", onAbort);
    outcome.then(resolve, reject).finally(() => signal.removeEventListener("abort", onAbort));
  });
}

function emptyCounts({ path, kind }: Method): MethodCounts {
  return {
    path,
    kind,
    started: 0,
    ended: new Map(),
    receivedBytes: 0,
    sentBytes: 0,
    seconds: new Histogram(SECONDS_BOUNDS),
    succeeded: new Histogram(REQUEST_BOUNDS),
    failed: new Histogram(REQUEST_BOUNDS),
  };
}

function count(counts: MethodCounts, code: number): void {
  counts.ended.set(code, (counts.ended.get(code) ?? 0) + 1);
}

/** Returns it, in seconds. */
function countDuration(counts: MethodCounts, since: number): number {
  const seconds = (performance.now() - since) / 1000;
  counts.seconds.observe(seconds);
  return seconds;
}

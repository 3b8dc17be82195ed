// What all calls have in common, over any transport: the `hasleader` check, the method's rule, errors, and metrics.

import type { CancelSignal } from "../../../base/cancel.js";
import type { Clock } from "../../../base/clock.js";
import { Groups } from "../../../base/groups.js";
import { doublingBounds, Histogram } from "../../../base/histogram.js";
import { GrpcCode, GrpcError } from "../../../transport/grpc/codes.js";
import type { Caller, Concerned } from "../../kv/state/accounts.js";
import { CallSignal } from "./call-signal.js";
import type { Origin } from "./doorkeeper.js";
import { failureOf, isDenial, notForLearners, refused, stopped, tooManyRequests } from "./errors.js";
import { BadMessage } from "./messages.js";
import { OpenStream, type StreamGuards } from "./open-stream.js";
import { EACH_WATCH, type MethodPath, type Rule, ruleOf } from "./rules.js";
import type { ExchangeMethod, Method, RawExchange, StreamMethod, UnaryCall, UnaryMethod } from "./service.js";

export type { Origin };

/** How the calls of a method ended, by status code. */
export interface MethodCounts {
  readonly path: MethodPath;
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

const NO_REQUEST = new Uint8Array(0);

export interface DispatchOptions extends StreamGuards {
  readonly clock: Pick<Clock, "now">;
  /** Why a call whose client needs a leader is refused; null: it is not. */
  refusalWithoutLeader(isStream: boolean): GrpcError | null;
  /** Whether this member has no vote. */
  isLearner(): boolean;
  /** Called with errors that a replica never returns, which are bugs. The call ends with `Unknown`. */
  onBug(error: unknown, path: string): void;
}

/** Where the outcome of a unary call goes. In the end either `reply` or `fail` is called. */
export interface Responder {
  /** See `UnaryCall`. It also resolves when the call is over. */
  sendParts(parts: readonly Uint8Array[], length: number): Promise<void>;
  /** With the response, or with what is left of it. */
  reply(response: Uint8Array): void;
  fail(code: number, message: string): void;
}

/** A client's timer started earlier than ours, because the request took time to arrive. */
const DEADLINE_TOLERANCE_MS = 100;

/** Every request creates one, so it is small. */
class OneCall implements UnaryCall {
  readonly request: Uint8Array;
  readonly signal: CallSignal;
  readonly #origin: Origin;
  readonly #responder: Responder;
  caller: Caller | undefined = undefined;
  isCounted = false;
  isCanceled = false;
  sentBytes = 0;

  constructor(request: Uint8Array, origin: Origin, responder: Responder, clock: Pick<Clock, "now">) {
    this.request = request;
    this.signal = new CallSignal();
    this.#origin = origin;
    this.#responder = responder;
    origin.onCancel((isGone) => {
      this.isCanceled = isGone && !isPast(origin.dueAt, clock.now());
      this.signal.abort();
    });
  }

  get address(): string {
    return this.#origin.client.address;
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
  readonly #streamsOfUsers = new Groups<OpenStream>();
  readonly #streams = new Set<OpenStream>();
  readonly #closed = new Set<string>();

  constructor(methods: readonly Method[], options: DispatchOptions) {
    this.methods = new Map(methods.map((method) => [method.path, method]));
    this.counts = new Map(methods.map((method) => [method.path, emptyCounts(method)]));
    this.#options = options;
  }

  /** Refuses new calls of these methods, and ends their streams. Other calls may finish. */
  close(paths: Iterable<string> = this.methods.keys()): void {
    for (const path of paths) this.#closed.add(path);
    this.#endStreams(stopped(), ({ path }) => this.#closed.has(path));
  }

  /** Ends the streams whose clients asked for a leader (`hasleader`). */
  leaderLost(failure: GrpcError): void {
    this.#endStreams(failure, ({ origin }) => needsLeader(origin));
  }

  /** Ends the streams and watches whose callers may no longer have them. */
  rightsChanged(concerned: Concerned): void {
    const ofUsers = this.#streamsOfUsers;
    const streams =
      concerned === "everyone" ? this.#streams : [...concerned].flatMap((name) => [...ofUsers.get(name)]);
    for (const stream of streams) {
      const before = userOf(stream);
      stream.judgeAgain();
      if (userOf(stream) === before) continue;
      ofUsers.delete(before, stream);
      ofUsers.add(userOf(stream), stream);
    }
  }

  #endStreams(failure: GrpcError, isMeant: (stream: OpenStream) => boolean): void {
    for (const stream of this.#streams) if (isMeant(stream)) stream.end(failure);
  }

  unary(method: UnaryMethod, request: Uint8Array, origin: Origin, responder: Responder): void {
    const { clock } = this.#options;
    const since = clock.now();
    const counts = this.#begin(method, request);
    const call = new OneCall(request, origin, responder, clock);
    this.#invoke(method, call, origin).then(
      (response) => {
        this.#countOut(call);
        counts.sentBytes += call.sentBytes + response.length;
        count(counts, GrpcCode.ok);
        counts.succeeded.observe(countDuration(counts, clock.now() - since));
        this.#options.gate.ended(method.path, call, null);
        responder.reply(response);
      },
      (error: unknown) => {
        this.#countOut(call);
        const { code, message } = this.#fail(counts, error, call);
        counts.failed.observe(countDuration(counts, clock.now() - since));
        responder.fail(code, message);
      },
    );
  }

  #invoke(method: UnaryMethod, call: OneCall, origin: Origin): Promise<Uint8Array> {
    try {
      this.#admit(method, origin);
      const rule = ruleOf(method.path, call.request);
      const caller = this.#options.gate.admitAtOnce(rule, origin);
      if (caller === null) return this.#invokeLater(method, rule, call, origin);
      call.caller = caller;
      this.#countIn(call);
      return method.invoke(call.request, call);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async #invokeLater(method: UnaryMethod, rule: Rule, call: OneCall, origin: Origin): Promise<Uint8Array> {
    const { gate } = this.#options;
    call.caller = await gate.identify(rule, origin, call.signal);
    const denial = gate.denial(rule.needs, call.caller);
    if (denial !== null) throw denial;
    this.#countIn(call);
    return method.invoke(call.request, call);
  }

  async #admitStream(method: Method, stream: OpenStream): Promise<void> {
    const { gate } = this.#options;
    const { signal, origin } = stream;
    this.#admit(method, origin);
    const rule = ruleOf(method.path, stream.request);
    const known = gate.admitAtOnce(rule, origin);
    const caller = known === null ? await gate.identify(rule, origin, signal) : known;
    if (signal.aborted) throw signal.reason;
    stream.admit(gate.follow(rule, origin, caller), rule.needs);
    this.#streamsOfUsers.add(userOf(stream), stream);
  }

  /** Throws `GrpcError` only. */
  async *stream(method: StreamMethod, request: Uint8Array, origin: Origin): AsyncGenerator<Uint8Array> {
    const since = this.#options.clock.now();
    const counts = this.#begin(method, request);
    const stream = this.#open(method, origin, request);
    try {
      await stream.admitted;
      if (stream.signal.aborted) throw stream.signal.reason;
      for await (const response of method.invoke(request, stream)) {
        // What a handler has read after a right was revoked must not be sent.
        if (stream.failure !== null && isDenial(stream.failure)) throw stream.failure;
        counts.sentBytes += response.length;
        yield response;
      }
      this.#complete(stream, counts);
    } catch (error) {
      throw this.#fail(counts, stream.failure ?? error, stream);
    } finally {
      this.#forget(stream, counts, since);
    }
  }

  /** Resolves when the handler has ended the call well. Rejects with `GrpcError` only. */
  async exchange(method: ExchangeMethod, raw: RawExchange, origin: Origin): Promise<void> {
    const since = this.#options.clock.now();
    const counts = this.#begin(method, NO_REQUEST);
    const stream = this.#open(method, origin, NO_REQUEST);
    const { signal, admitted } = stream;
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
      // A watch must know when it has arrived, because other calls may overtake it while its token is checked.
      if (ruleOf(method.path, NO_REQUEST) !== EACH_WATCH) await admitted;
      await Promise.all([admitted, signal.aborted || method.invoke({ next, sendAll }, stream)]);
      this.#complete(stream, counts);
    } catch (error) {
      // It ends the other of the two.
      signal.abort();
      throw this.#fail(counts, stream.failure ?? error, stream);
    } finally {
      this.#forget(stream, counts, since);
    }
  }

  #open(method: Method, origin: Origin, request: Uint8Array): OpenStream {
    const stream = new OpenStream(method.path, request, origin, this.#options);
    origin.onCancel((isGone) => {
      stream.isCanceled = isGone && !isPast(origin.dueAt, this.#options.clock.now());
      stream.signal.abort();
    });
    this.#streams.add(stream);
    stream.admitted = this.#admitStream(method, stream);
    return stream;
  }

  /** A handler that ended because of the signal has not said everything. */
  #complete({ signal, failure }: OpenStream, counts: MethodCounts): void {
    if (signal.aborted) throw failure ?? signal.reason;
    count(counts, GrpcCode.ok);
  }

  #forget(stream: OpenStream, counts: MethodCounts, since: number): void {
    this.#streamsOfUsers.delete(userOf(stream), stream);
    this.#streams.delete(stream);
    this.#countOut(stream);
    countDuration(counts, this.#options.clock.now() - since);
  }

  #countIn(call: OneCall): void {
    if (!this.#options.ofUsers.take(call.caller)) throw tooManyRequests();
    call.isCounted = true;
  }

  #countOut({ isCounted, caller }: OneCall | OpenStream): void {
    if (isCounted) this.#options.ofUsers.release(caller);
  }

  #begin(method: Method, request: Uint8Array): MethodCounts {
    const counts = this.counts.get(method.path)!;
    counts.started += 1;
    counts.receivedBytes += request.length;
    return counts;
  }

  #admit({ path, kind }: Method, origin: Origin): void {
    if (this.#closed.has(path)) throw stopped();
    if (this.#options.isLearner() && !FOR_LEARNERS.has(path)) throw notForLearners();
    const refusal = needsLeader(origin) ? this.#options.refusalWithoutLeader(kind !== "unary") : null;
    if (refusal !== null) throw refusal;
  }

  #fail(counts: MethodCounts, error: unknown, call: OneCall | OpenStream): GrpcError {
    const failure = this.#failureOf(counts.path, error, call.isCanceled);
    this.#options.gate.ended(counts.path, call, failure);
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
function isPast(deadline: number, now: number): boolean {
  return now >= deadline - DEADLINE_TOLERANCE_MS;
}

function userOf({ caller }: OpenStream): string {
  return caller?.name ?? "";
}

function needsLeader(origin: Origin): boolean {
  return origin.metadata("hasleader") === "true";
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
function countDuration(counts: MethodCounts, ms: number): number {
  const seconds = ms / 1000;
  counts.seconds.observe(seconds);
  return seconds;
}

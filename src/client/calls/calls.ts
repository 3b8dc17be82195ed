// Sends calls to the cluster and retries them on other servers. Rule: outside of a session, a write is sent again only
// if the first attempt certainly had no effect. Everything else is retried until it times out.
import { type CancelSignal, checkSignal } from "../../base/cancel.js";
import { inTime } from "../../base/wait.js";
import type { ClientCall } from "../../transport/grpc/client-call.js";
import { GrpcCode, GrpcError } from "../../transport/grpc/codes.js";
import { encodeMessage, type MessageEncoder } from "../../transport/proto/encode.js";
import { KVDefinition, RangeRequest, type ResponseHeader } from "../../transport/proto/gen/rpc.js";
import type { CallOptions } from "../api/call-options.js";
import { InvalidArgument, OutcomeUnknown, Refused, TimedOut, Unavailable } from "../api/errors.js";
import type { Connections } from "../connection/connections.js";
import type { ClientClock } from "../connection/host.js";
import type { Link } from "../connection/link.js";
import { sleepOrReject } from "../connection/waiting.js";
import { Histories } from "./history.js";
import { type Credentials, type Login, MAX_LOGINS } from "./login.js";
import { FIRST_ATTEMPT_MS, listenForSilence, probe } from "./probe.js";
import { isHarmless, isLate, isLoggedOut, isPassing, isPassingRefusal, refusalIn } from "./server-errors.js";
import { streamedRange } from "./streamed-range.js";
import type { CallEnd, NumberedWrite, WriteSessions } from "./write-session.js";

interface Codec<T> extends MessageEncoder<T> {
  decode(input: Uint8Array): T;
}

/** A method of one of the services in `proto/gen`. */
export interface Method<Request, Response> {
  readonly name: string;
  readonly requestType: Codec<Request>;
  readonly responseType: Codec<Response>;
}

export interface Service {
  readonly fullName: string;
}

export interface CallsOptions {
  readonly timeoutMs: number;
  readonly connectTimeoutMs: number;
  /** The time of a call begins only when there is a connection. Default: connecting counts too. */
  readonly connectsFirst?: boolean;
  readonly login?: Login | undefined;
}

/** How a call is made, in addition to the options of its caller. */
export interface Handling extends CallOptions {
  /** A healthy server answers this call at once. If it does not, the next server is tried early. */
  readonly isQuick?: boolean;
  /** For a repeatable write that must not be executed late, after the next one: it is sent like a put. */
  readonly isOrdered?: boolean;
  /** A server without a leader refuses the call instead of waiting for one. Default: true. */
  readonly needsLeader?: boolean;
  /** Default: true. */
  readonly needsLogin?: boolean;
  /** The revision in the answer is at least that of every write that ended before the call. Default: false. */
  readonly isLinearizable?: boolean;
  /** For a `Range` in key order without filters: it is sent as a `RangeStream` to servers that have it. */
  readonly isStreamed?: boolean;
}

interface Exchange extends Omit<Handling, "timeoutMs" | "signal">, CallEnd {
  readonly path: string;
  readonly request: Uint8Array;
  /** It is safe to execute the call more than once. */
  readonly isRepeatable: boolean;
  /** Given if the servers execute it only once, however often it is sent. */
  readonly write: NumberedWrite | null;
}

const LEADER_NEEDED = { hasleader: "true" };
const PAUSE_MS = 20;
const MAX_PAUSE_MS = 200;

export class Calls {
  readonly clock: ClientClock;
  readonly #connections: Connections;
  readonly #options: CallsOptions;
  readonly #atClose = new Set<() => void>();
  #loggingIn: Promise<string> | null = null;
  /** If set, writes are repeated where servers have sessions. This costs the first write a round trip. */
  sessions: WriteSessions | null = null;
  readonly histories = new Histories();

  constructor(connections: Connections, options: CallsOptions) {
    this.clock = connections.clock;
    this.#connections = connections;
    this.#options = options;
  }

  /** Makes a call that is safe to execute more than once. */
  repeatable<Request, Response>(
    service: Service,
    method: Method<Request, Response>,
    message: Request,
    handling: Handling = {},
  ): Promise<Response> {
    return this.#call(service, method, message, { ...handling, isRepeatable: true });
  }

  /** Makes a call that must be executed at most once. */
  once<Request, Response>(
    service: Service,
    method: Method<Request, Response>,
    message: Request,
    handling: Handling = {},
  ): Promise<Response> {
    return this.#call(service, method, message, { ...handling, isQuick: false, isRepeatable: false });
  }

  async #call<Request, Response>(
    service: Service,
    method: Method<Request, Response>,
    message: Request,
    handling: Handling & { readonly isRepeatable: boolean },
  ): Promise<Response> {
    checkCallOptions(handling);
    const { isRepeatable, timeoutMs = this.#options.timeoutMs } = handling;
    const request = encodeMessage(method.requestType, message);
    const hasOwnTimeout = handling.timeoutMs !== undefined;
    if (this.#options.connectsFirst && !hasOwnTimeout) await this.connect(handling.signal);
    const deadline = this.clock.now() + timeoutMs;
    const path = pathOf(service, method);
    const exchange = { ...handling, timeoutMs, hasOwnTimeout, deadline, path, request, write: null };
    const { seen } = this.histories;
    const bytes =
      (isRepeatable && !handling.isOrdered) || this.sessions === null
        ? await this.#exchange(exchange)
        : await this.sessions.run(
            exchange,
            (write) => this.#exchange({ ...exchange, write, isQuick: write !== null }),
            () => this.#connect(exchange),
          );
    const response = method.responseType.decode(bytes);
    const { header } = response as { readonly header?: ResponseHeader };
    this.histories.note(header, seen, handling.isLinearizable === true);
    return response;
  }

  /**
   * For when a server is behind: finds out whether it only lags, and ends the current history if not. `key` is read, so
   * this rejects with `AccessDenied` if the user may not.
   */
  async checkRevision(key: Uint8Array): Promise<void> {
    const request = RangeRequest.fromPartial({ key, countOnly: true });
    const handling = { isQuick: true, isLinearizable: true };
    await this.repeatable(KVDefinition, KVDefinition.methods.range, request, handling);
  }

  async #exchange(exchange: Exchange): Promise<Uint8Array> {
    const { isQuick = false, isRepeatable, write, signal, timeoutMs, deadline } = exchange;
    const mayLeave = (isQuick || (isRepeatable && !exchange.isOrdered)) && this.#connections.size > 1;
    let attemptMs = mayLeave ? FIRST_ATTEMPT_MS : Number.POSITIVE_INFINITY;
    let pauseMs = PAUSE_MS;
    let loginsLeft = exchange.needsLogin === false ? 0 : MAX_LOGINS;
    for (let attempt = 1; ; attempt += 1) {
      if (signal?.aborted) throw signal.reason;
      const metadata = await this.#metadata(exchange);
      const link = this.#connections.current() ?? (await this.#connect(exchange));
      const leftMs = deadline - this.clock.now();
      link.trace(exchange.path);
      try {
        if (!isQuick && attemptMs < leftMs)
          return await askAndProbe(this.clock, link, exchange, metadata, attemptMs);
        return await ask(
          this.clock,
          link,
          exchange,
          { ...metadata, ...write?.metadata },
          Math.min(attemptMs, leftMs),
        );
      } catch (error) {
        if (!(error instanceof GrpcError)) throw error;
        link.trace(`${exchange.path} failed with code ${error.code}: ${error.message}`);
        if (loginsLeft > 0 && isLoggedOut(error.message) && this.#options.login?.forget(metadata.token)) {
          if (this.clock.now() + pauseMs >= deadline) throw notLoggedIn(timeoutMs);
          loginsLeft -= 1;
          await sleepOrReject(this.clock, pauseMs, signal);
          continue;
        }
        const refusal = refusalIn(error);
        const mayPass = write?.isCutOff && isPassingRefusal(refusal);
        if (refusal !== null && !mayPass) throw refusal;
        if (signal?.aborted && isRepeatable) throw signal.reason;
        this.#connections.avoid(link);
        if (isLate(error) && attemptMs < leftMs) for (const leave of link.atHang) leave();
        if (write !== null && !isHarmless(error)) write.isCutOff = true;
        const mayRepeat = isRepeatable || write !== null ? mayPass || isPassing(error) : isHarmless(error);
        const isOver = this.clock.now() + pauseMs >= deadline;
        if (!mayRepeat || isOver) throw failureOf(error, isRepeatable, signal, timeoutMs);
      }
      attemptMs *= 2;
      if (attempt % this.#connections.size !== 0) continue;
      await sleepOrReject(this.clock, pauseMs, signal);
      pauseMs = Math.min(pauseMs * 2, MAX_PAUSE_MS);
    }
  }

  /** Logs in if that is needed. */
  async #metadata(call: Omit<Handling, "timeoutMs"> & CallEnd): Promise<Record<string, string>> {
    const { needsLeader = true, needsLogin = true, deadline, timeoutMs, signal } = call;
    const leader = needsLeader ? LEADER_NEEDED : {};
    const { login } = this.#options;
    if (login === undefined || !needsLogin) return leader;
    let { token } = login;
    if (token === null) {
      // The login is shared by all calls, so it does not wait for a connection as long as this one may.
      await this.#connect(call);
      token =
        login.token ??
        (await inTime(this.clock, deadline - this.clock.now(), this.#logIn(login, needsLeader), signal));
    }
    if (token === null) throw notLoggedIn(timeoutMs);
    return token === "" ? leader : { ...leader, token };
  }

  #logIn(login: Login, needsLeader: boolean): Promise<string> {
    this.#loggingIn ??= login
      .renew((credentials) => this.#authenticate(credentials, needsLeader))
      .finally(() => {
        this.#loggingIn = null;
      });
    return this.#loggingIn;
  }

  async #authenticate({ username, password }: Credentials, needsLeader: boolean): Promise<string> {
    // Loaded only here, because most clusters have no users.
    const { AuthDefinition } = await import("../../transport/proto/gen/auth.js");
    const request = { name: username, password };
    // It is not quick: checking a password takes long on purpose, and another server would begin again.
    const handling = { needsLogin: false, needsLeader };
    try {
      const { authenticate } = AuthDefinition.methods;
      return (await this.repeatable(AuthDefinition, authenticate, request, handling)).token;
    } catch (error) {
      if (error instanceof Refused && error.message === "authentication is not enabled") return "";
      throw error;
    }
  }

  /** Resolves when there is a connection. Rejects with `Unavailable` after `connectTimeoutMs`. */
  async connect(signal?: CancelSignal): Promise<void> {
    await this.#connections.open(this.#options.connectTimeoutMs, signal);
  }

  #connect({ deadline, hasOwnTimeout, signal }: Omit<CallEnd, "timeoutMs">): Promise<Link> {
    const leftMs = deadline - this.clock.now();
    const ms = hasOwnTimeout ? leftMs : Math.min(leftMs, this.#options.connectTimeoutMs);
    return this.#connections.open(ms, signal);
  }

  /** Opens a call with any number of messages in both directions. */
  async stream(
    service: Service,
    method: { readonly name: string },
    handling: Omit<Handling, "signal"> = {},
  ): Promise<StreamingCall> {
    const { timeoutMs = Number.POSITIVE_INFINITY } = handling;
    if (this.#options.connectsFirst) await this.connect();
    const deadline = this.clock.now() + timeoutMs;
    const end = { deadline, timeoutMs, hasOwnTimeout: false };
    const metadata = await this.#metadata({ ...handling, ...end });
    const link = this.#connections.current() ?? (await this.#connect(end));
    link.trace(pathOf(service, method));
    const channel = link.channel!;
    const isOnly = this.#connections.size === 1;
    const call = channel.client.open(pathOf(service, method), {
      timeoutMs: deadline - this.clock.now(),
      metadata,
    });
    return {
      call,
      link,
      avoid: () => this.#connections.avoid(link),
      logOut: () => this.#options.login?.forget(metadata.token) ?? false,
      probe: (patienceMs, onHang) =>
        isOnly ? () => {} : probe(this.clock, link, metadata, patienceMs, onHang),
      listen: (patienceMs, onHang) =>
        isOnly ? () => {} : listenForSilence(this.clock, channel, patienceMs, onHang),
    };
  }

  /** Calls `listener` when the client is closed. Returns a function that removes it. */
  onClose(listener: () => void): () => void {
    this.#atClose.add(listener);
    return () => this.#atClose.delete(listener);
  }

  close(): void {
    this.#connections.close();
    for (const listener of this.#atClose) listener();
  }
}

export interface StreamingCall {
  readonly call: ClientCall;
  /** Makes the next call use another server. For when this one has failed. */
  avoid(): void;
  /** For when the server has refused the call's token. Returns whether the next call will have another one. */
  logOut(): boolean;
  readonly link: Link;
  /** Calls `onHang` if the server hangs and there is another one. Returns a function that stops probing. */
  probe(patienceMs: number, onHang: () => void): () => void;
  /** The same for when the server owes no answer. */
  listen(patienceMs: number, onHang: () => void): () => void;
}

function ask(
  clock: ClientClock,
  link: Link,
  { path, request, signal, isStreamed }: Exchange,
  metadata: Record<string, string>,
  timeoutMs: number,
): Promise<Uint8Array> {
  const options = { timeoutMs: Math.max(1, timeoutMs), signal, metadata };
  const { client } = link.channel!;
  return isStreamed
    ? streamedRange(clock, client, path, request, options)
    : client.unary(path, request, options);
}

/** Waits for the answer as long as the server answers other calls within `patienceMs`. */
async function askAndProbe(
  clock: ClientClock,
  link: Link,
  exchange: Exchange,
  metadata: Record<string, string>,
  patienceMs: number,
): Promise<Uint8Array> {
  const { signal, deadline } = exchange;
  const attempt = new AbortController();
  const cancel = (): void => attempt.abort();
  const stopProbing = probe(clock, link, metadata, patienceMs, cancel);
  signal?.addEventListener("abort", cancel);
  if (signal?.aborted) cancel();
  try {
    return await ask(clock, link, { ...exchange, signal: attempt.signal }, metadata, deadline - clock.now());
  } catch (error) {
    const hangs = attempt.signal.aborted && !signal?.aborted;
    throw hangs ? new GrpcError(GrpcCode.deadlineExceeded, "the server does not answer") : error;
  } finally {
    stopProbing();
    signal?.removeEventListener("abort", cancel);
  }
}

function notLoggedIn(timeoutMs: number): TimedOut {
  return new TimedOut(`the client could not log in within ${timeoutMs} ms`);
}

/** The error for the caller. */
function failureOf(
  cause: GrpcError,
  isRepeatable: boolean,
  signal: CancelSignal | undefined,
  timeoutMs: number,
): Error {
  const hasNoAnswer = isLate(cause);
  const reason = hasNoAnswer ? `no answer within ${timeoutMs} ms` : cause.message;
  if (isRepeatable || isHarmless(cause)) {
    return hasNoAnswer ? new TimedOut(reason, { cause }) : new Unavailable(reason, { cause });
  }
  if (!signal?.aborted) return new OutcomeUnknown(`the write may have been executed: ${reason}`, { cause });
  return new OutcomeUnknown("the write was canceled, but may have been executed", { cause: signal.reason });
}

/** Throws `InvalidArgument`. */
export function checkCallOptions({ signal, timeoutMs }: CallOptions): void {
  try {
    checkSignal(signal);
  } catch (error) {
    throw new InvalidArgument((error as Error).message);
  }
  if (timeoutMs !== undefined && !(timeoutMs > 0)) {
    throw new InvalidArgument(`timeoutMs is ${timeoutMs}; use a number of milliseconds above 0`);
  }
}

function pathOf(service: Service, method: { readonly name: string }): string {
  return `/${service.fullName}/${method.name}`;
}

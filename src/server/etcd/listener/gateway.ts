// etcd's HTTP gateway: the calls of the gRPC services as POST requests with JSON, for languages without gRPC.

import { type IncomingMessage, STATUS_CODES } from "node:http";
import { shortLived } from "../../../base/short-lived.js";
import { GrpcCode, GrpcError } from "../../../transport/grpc/codes.js";
import { type Deadlines, Timed } from "../../../transport/grpc/deadlines.js";
import { parseTimeout } from "../../../transport/grpc/header-text.js";
import type { JsonMethod } from "../../../transport/proto/json.js";
import { runDeadlines } from "../../../transport/sockets/deadline-timer.js";
import type { Dispatch, Origin } from "../calls/dispatch.js";
import type { Method, UnaryMethod } from "../calls/service.js";
import type { SharedBudget } from "../calls/shared-budget.js";
import { methodPathOf } from "./gateway-paths.js";
import { jsonTexts, messageTooLarge } from "./json-texts.js";
import { JSON_TYPE } from "./probes.js";
import { skipBody, type WebExchange } from "./web-exchange.js";

export interface GatewayOptions {
  readonly dispatch: Dispatch;
  readonly budget: SharedBudget;
  /** For a request as a gRPC message. */
  readonly maxMessageBytes: number;
  readonly arrivalTimeoutMs: number;
  readonly requestTimeoutMs: number;
}

/** The HTTP statuses for gRPC's codes, as in etcd. */
const STATUSES: Readonly<Record<number, number>> = {
  [GrpcCode.canceled]: 499,
  [GrpcCode.invalidArgument]: 400,
  [GrpcCode.deadlineExceeded]: 504,
  [GrpcCode.notFound]: 404,
  [GrpcCode.alreadyExists]: 409,
  [GrpcCode.permissionDenied]: 403,
  [GrpcCode.resourceExhausted]: 429,
  [GrpcCode.failedPrecondition]: 400,
  [GrpcCode.aborted]: 409,
  [GrpcCode.outOfRange]: 400,
  [GrpcCode.unimplemented]: 501,
  [GrpcCode.unavailable]: 503,
  [GrpcCode.unauthenticated]: 401,
};
/** Memory for a message and its translation, for each byte of the message. */
const TRANSLATION_COST = 4;
/** In base64, and with white space. */
const JSON_GROWTH = 2;

const pause = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

export class Gateway {
  readonly #options: GatewayOptions;
  readonly #deadlines: Deadlines;

  constructor(options: GatewayOptions) {
    this.#options = options;
    this.#deadlines = runDeadlines();
  }

  /** Rejects only because of a bug. */
  async serve(web: WebExchange): Promise<void> {
    const answer = new Answer(web);
    try {
      await this.#call(web, answer);
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error;
      await answer.fail(error);
    }
    web.end();
  }

  /** Takes over the connection of a request for a WebSocket. Rejects only because of a bug. */
  async upgrade(request: IncomingMessage, head: Buffer, stallTimeoutMs: number): Promise<void> {
    // Loaded only now, because few clients need it.
    const { acceptWebSocket } = await import("./web-socket.js");
    const { budget, maxMessageBytes } = this.#options;
    const limits = { budget, maxMessageBytes: maxMessageBytes * JSON_GROWTH, stallTimeoutMs };
    acceptWebSocket(request, head, limits, (web) => {
      this.serve(web).catch((error) => request.socket.destroy(error));
    });
  }

  async #call(web: WebExchange, answer: Answer): Promise<void> {
    // Any page could otherwise change the data through the browser of someone who can reach this member.
    if (web.field("origin") !== undefined) {
      throw new GrpcError(GrpcCode.permissionDenied, "requests from web pages are not allowed");
    }
    const path = methodPathOf(web.path);
    if (path === null) throw new GrpcError(GrpcCode.notFound, "Not Found");
    if (web.method !== "POST") throw new GrpcError(GrpcCode.unimplemented, "Method Not Allowed");
    const { dispatch, budget } = this.#options;
    // Loaded when the first request comes, because most clients use gRPC.
    const { jsonMethodOf } = await import("../../../transport/proto/json.js");
    const json = jsonMethodOf(path);
    const method = dispatch.methods.get(path);
    if (json === null || method === undefined) {
      throw new GrpcError(GrpcCode.unimplemented, `this server does not have ${path.slice(1)}`);
    }
    const origin = new WebOrigin(web, this.#deadlines);
    const refusal = budget.begin(json.takesStream);
    if (refusal !== null) throw refusal;
    try {
      await this.#invoke(web, origin, answer, json, method);
    } catch (error) {
      throw error instanceof GrpcError && origin.isLate ? deadlineExceeded() : error;
    } finally {
      origin.stopTimer();
      budget.end(json.takesStream);
    }
  }

  async #invoke(
    web: WebExchange,
    origin: WebOrigin,
    answer: Answer,
    json: JsonMethod,
    method: Method,
  ): Promise<void> {
    const { dispatch, budget, maxMessageBytes, arrivalTimeoutMs, requestTimeoutMs } = this.#options;
    let held = 0;
    let isOver = false;
    const read = async (): Promise<Uint8Array | null> => {
      const bytes = await web.read();
      if (bytes === null || isOver) return null;
      if (!budget.hold(bytes.length)) throw budget.tooMuch();
      held += bytes.length;
      return bytes;
    };
    const send = async (message: Uint8Array): Promise<void> => {
      const bytes = message.length * TRANSLATION_COST;
      budget.holdAnswer(bytes);
      try {
        await answer.send(await json.decodeResponse(message, pause));
      } finally {
        budget.holdAnswer(-bytes);
      }
    };
    const texts = jsonTexts(read, maxMessageBytes * JSON_GROWTH);
    try {
      if (method.kind === "exchange") {
        let isFirst = true;
        let malformed: unknown = null;
        const next = async (): Promise<Uint8Array | null> => {
          try {
            const { value, done } = await texts.next();
            const message = done ? null : this.#encode(json, value);
            isFirst = false;
            // A stream may last for any number of requests.
            budget.hold(-held);
            held = 0;
            return message;
          } catch (error) {
            if (isFirst || web.isEndless || (error as GrpcError).code !== GrpcCode.invalidArgument)
              throw error;
            // As in etcd, the requests before it are served. Otherwise that would depend on when the bytes arrive.
            malformed = error;
            return null;
          }
        };
        const sendAll = async (messages: readonly (readonly Uint8Array[])[]): Promise<void> => {
          for (const parts of messages) await send(Buffer.concat(parts));
        };
        answer.isStream = json.givesStream;
        origin.limitTime(Number.POSITIVE_INFINITY);
        await dispatch.exchange(method, { next, sendAll }, origin);
        if (malformed !== null) throw malformed;
        return;
      }
      const request = this.#encode(json, await firstOf(texts, web, arrivalTimeoutMs));
      // Only now, because etcd reports a malformed request as it does for a call with one response.
      answer.isStream = json.givesStream;
      origin.limitTime(method.kind === "unary" ? requestTimeoutMs : Number.POSITIVE_INFINITY);
      if (method.kind === "unary") {
        await send(await this.#wholeResponse(method, request, origin));
      } else {
        for await (const message of dispatch.stream(method, request, origin)) await send(message);
      }
    } finally {
      isOver = true;
      budget.hold(-held);
      held = 0;
    }
  }

  /** A response that comes in parts is collected, because it is translated as a whole. */
  #wholeResponse(method: UnaryMethod, request: Uint8Array, origin: Origin): Promise<Uint8Array> {
    const { dispatch, budget } = this.#options;
    let whole: Uint8Array | null = null;
    let filled = 0;
    const add = (part: Uint8Array): Uint8Array => {
      whole!.set(part, filled);
      filled += part.length;
      return whole!;
    };
    return new Promise<Uint8Array>((resolve, reject) =>
      dispatch.unary(method, request, origin, {
        sendParts: async (parts, length) => {
          if (whole === null) {
            if (!budget.allows(length)) throw budget.tooMuch();
            whole = new Uint8Array(length);
            budget.holdAnswer(length);
          }
          parts.forEach(add);
        },
        reply: (rest) => resolve(whole === null ? rest : add(rest)),
        fail: (code, message) => reject(new GrpcError(code, message)),
      }),
    ).finally(() => budget.holdAnswer(-(whole?.length ?? 0)));
  }

  #encode(json: JsonMethod, text: string): Uint8Array {
    let message: Uint8Array;
    try {
      message = json.encodeRequest(text);
    } catch (error) {
      // The parser's errors quote the request.
      const hasPassword = json.input.fields.some(({ name }) => name === "password");
      const text = hasPassword
        ? `the request is not a valid ${json.input.name} in JSON`
        : (error as Error).message;
      throw new GrpcError(GrpcCode.invalidArgument, text);
    }
    const { maxMessageBytes } = this.#options;
    if (message.length > maxMessageBytes) throw messageTooLarge(maxMessageBytes);
    return message;
  }
}

/** The first object of a body, which is read to its end. An empty body stands for an empty object. */
async function firstOf(texts: AsyncIterator<string>, web: WebExchange, withinMs: number): Promise<string> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    const error = new GrpcError(GrpcCode.unavailable, "the request did not arrive in time");
    timer = setTimeout(() => reject(error), withinMs);
  });
  const read = async (): Promise<string> => {
    const { value, done } = await texts.next();
    const skipped = skipBody(web);
    if (!web.isEndless) await skipped;
    return done ? "{}" : value;
  };
  try {
    return await Promise.race([read(), late]);
  } finally {
    clearTimeout(timer);
  }
}

const deadlineExceeded = (): GrpcError =>
  new GrpcError(GrpcCode.deadlineExceeded, "context deadline exceeded");

/** In milliseconds. Unlike in gRPC itself, it may have any number of digits, and 0 means none. */
function timeoutOf(text: string): number {
  if (text === "") return Number.POSITIVE_INFINITY;
  const [, count, unit] = /^([+-]?\d+)([HMSmun])$/.exec(text) ?? [];
  if (count === undefined) throw new GrpcError(GrpcCode.invalidArgument, `invalid grpc-timeout: ${text}`);
  return Number(count) * parseTimeout(`1${unit}`)! || Number.POSITIVE_INFINITY;
}

class WebOrigin extends Timed implements Origin {
  readonly #web: WebExchange;
  readonly #deadlines: Deadlines;
  readonly #clientDueAt: number;
  /** As in etcd, a certificate names no user here: it may be that of a proxy in front of the gateway. */
  readonly client: Origin["client"];
  #cancel: (isGone: boolean) => void;
  /** The call was canceled because the client's own deadline had passed. */
  isLate: boolean;

  /** Throws `GrpcError` if the client's timeout is malformed. */
  constructor(web: WebExchange, deadlines: Deadlines) {
    super();
    this.#web = web;
    this.client = { address: web.address, commonName: "" };
    this.#deadlines = deadlines;
    this.#clientDueAt = performance.now() + timeoutOf(web.field("grpc-timeout") ?? "");
    this.#cancel = shortLived(() => {});
    this.isLate = false;
    web.onGone = shortLived(() => this.#cancel(true));
  }

  /** Cancels the call after `ms`, or at the client's deadline. Throws `GrpcError` if that has passed already. */
  limitTime(ms: number): void {
    const now = performance.now();
    if (now >= this.#clientDueAt) throw deadlineExceeded();
    this.#deadlines.add(this, Math.min(now + ms, this.#clientDueAt));
  }

  liftTimeLimit(): void {
    this.#deadlines.remove(this);
    this.#deadlines.add(this, this.#clientDueAt);
  }

  override expire(): void {
    this.isLate = this.dueAt === this.#clientDueAt;
    this.#cancel(false);
  }

  stopTimer(): void {
    this.#deadlines.remove(this);
  }

  metadata(key: string): string | undefined {
    return this.#web.field(`grpc-metadata-${key}`);
  }

  field(key: string): string | undefined {
    return (key === "authorization" ? this.#web.field(key) : undefined) ?? this.metadata(key);
  }

  onCancel(cancel: (isGone: boolean) => void): void {
    this.#cancel = cancel;
    if (this.#web.isGone) cancel(true);
  }
}

class Answer {
  readonly #web: WebExchange;
  #hasBegun = false;
  /** Each message has its own line. */
  isStream = false;

  constructor(web: WebExchange) {
    this.#web = web;
  }

  send(json: string): Promise<void> {
    return this.#write(200, this.isStream ? `{"result":${json}}\n` : json);
  }

  /** Has the fields of etcd 3.6 and those of earlier versions. */
  fail({ code, message }: GrpcError): Promise<void> {
    const status = STATUSES[code] ?? 500;
    // Only 499 has no standard name.
    const name = STATUS_CODES[status] ?? "Client Closed Request";
    const error = this.isStream
      ? { error: { grpc_code: code, http_code: status, http_status: name, code, message } }
      : { error: message, code, message };
    return this.#write(status, `${JSON.stringify(error)}${this.isStream ? "\n" : ""}`);
  }

  #write(status: number, text: string): Promise<void> {
    if (!this.#hasBegun) {
      this.#hasBegun = true;
      const length = this.isStream ? {} : { "content-length": String(Buffer.byteLength(text)) };
      this.#web.begin(status, { "content-type": JSON_TYPE, ...length });
    }
    return this.#web.write(text);
  }
}

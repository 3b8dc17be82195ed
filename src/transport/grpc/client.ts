// The gRPC layer of an HTTP/2 client: makes calls on one connection.
import { concatBytes } from "../../base/bytes.js";
import type { CancelSignal } from "../../base/cancel.js";
import type { Http2Connection } from "../http2/connection.js";
import { encodeHeaders } from "../http2/header-encoder.js";
import { ClientCall } from "./client-call.js";
import { GrpcCode, GrpcError } from "./codes.js";
import type { Deadlines } from "./deadlines.js";
import { encodeBinary, fieldOfText, formatTimeout } from "./header-text.js";
import type { MessageRules } from "./message-reader.js";

export interface CallOptions {
  /** After this time the call ends with `deadlineExceeded`. */
  readonly timeoutMs?: number;
  /** The names are in lower case. Fields whose names end in `-bin` have bytes as values. */
  readonly metadata?: Readonly<Record<string, string | Uint8Array>>;
}

export interface UnaryOptions extends CallOptions {
  /** Ends the call with `canceled`. */
  readonly signal?: CancelSignal | undefined;
}

export interface GrpcClientOptions extends MessageRules {
  /** `HOST:PORT` of the server, as sent in the request. */
  readonly authority: string;
  readonly scheme: "http" | "https";
  readonly userAgent: string;
  readonly deadlines: Deadlines;
  now(): number;
}

export class GrpcClient {
  readonly #connection: Http2Connection<null>;
  readonly #options: GrpcClientOptions;
  /** Encoded header blocks of calls without metadata, by path. */
  readonly #blocks = new Map<string, Uint8Array>();
  /** The last text of each metadata key, and its encoding: a token is the same for many calls. */
  readonly #lastFields = new Map<string, { readonly value: string; readonly bytes: Uint8Array }>();

  constructor(connection: Http2Connection<null>, options: GrpcClientOptions) {
    this.#connection = connection;
    this.#options = options;
  }

  /** Sends one message and returns the single message of the answer. Rejects with `GrpcError`. */
  unary(path: string, request: Uint8Array, options: UnaryOptions = {}): Promise<Uint8Array> {
    return this.#ask(path, request, options, onlyMessageOf);
  }

  /** Like `unary`, for an answer with any number of messages. */
  collect(path: string, request: Uint8Array, options: UnaryOptions = {}): Promise<Uint8Array[]> {
    return this.#ask(path, request, options, messagesOf);
  }

  async #ask<T>(
    path: string,
    request: Uint8Array,
    options: UnaryOptions,
    read: (call: ClientCall) => Promise<T>,
  ): Promise<T> {
    const { signal } = options;
    const call = this.open(path, options);
    const cancel = (): void => call.cancel();
    signal?.addEventListener("abort", cancel);
    try {
      const sent = call.send(request);
      call.finish();
      await sent;
      return await read(call);
    } finally {
      signal?.removeEventListener("abort", cancel);
    }
  }

  /**
   * Opens a call with any number of messages in both directions. Throws `GrpcError` if the connection takes no more
   * calls.
   */
  open(path: string, { timeoutMs = Number.POSITIVE_INFINITY, metadata = {} }: CallOptions = {}): ClientCall {
    const { deadlines, now } = this.#options;
    const parts = [this.#blockOf(path)];
    for (const name of Object.keys(metadata)) parts.push(this.#fieldOf(name, metadata[name]!));
    if (timeoutMs !== Number.POSITIVE_INFINITY)
      parts.push(encodeHeaders(["grpc-timeout", formatTimeout(timeoutMs)]));
    const call = new ClientCall(this.#options, deadlines);
    const stream = this.#connection.request(parts.length === 1 ? parts[0]! : concatBytes(parts), call);
    if (stream === null) {
      throw new GrpcError(GrpcCode.unavailable, "the connection takes no more calls", true);
    }
    call.begin(stream, now() + timeoutMs);
    return call;
  }

  #fieldOf(name: string, value: string | Uint8Array): Uint8Array {
    if (typeof value !== "string") return encodeHeaders([name, encodeBinary(value)]);
    const last = this.#lastFields.get(name);
    if (last?.value === value) return last.bytes;
    const bytes = encodeHeaders([name, fieldOfText(value)]);
    this.#lastFields.set(name, { value, bytes });
    return bytes;
  }

  #blockOf(path: string): Uint8Array {
    let block = this.#blocks.get(path);
    if (block === undefined) {
      const { scheme, authority, userAgent } = this.#options;
      const pseudoFields = [":method", "POST", ":scheme", scheme, ":path", path, ":authority", authority];
      const fields = ["te", "trailers", "content-type", "application/grpc", "user-agent", userAgent];
      block = encodeHeaders([...pseudoFields, ...fields]);
      this.#blocks.set(path, block);
    }
    return block;
  }
}

async function onlyMessageOf(call: ClientCall): Promise<Uint8Array> {
  const response = await call.next();
  if (response !== null && (await call.next()) === null) return response;
  call.cancel();
  throw new GrpcError(GrpcCode.internal, "the server did not answer with one message");
}

async function messagesOf(call: ClientCall): Promise<Uint8Array[]> {
  const messages: Uint8Array[] = [];
  for (let message = await call.next(); message !== null; message = await call.next()) messages.push(message);
  return messages;
}

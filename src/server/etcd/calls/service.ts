// Connects handlers with transports. A handler takes a decoded message and returns one, without knowing about gRPC's
// frames; a transport has a path and bytes. `invoke` translates.

import type { CancelSignal } from "../../../base/cancel.js";
import { encodeMessage } from "../../../transport/proto/encode.js";
import type { Need } from "../../kv/requests/authorize.js";
import type { Caller } from "../../kv/state/accounts.js";
import { decode, type MessageCodec } from "./messages.js";
import type { MethodPath } from "./rules.js";

export type { MessageCodec };

/** What a handler knows about a call besides its messages. */
export interface CallContext {
  /** Aborted when the client cancels, the deadline or the server's timeout passes, or the server closes. */
  readonly signal: CancelSignal;
  /** Undefined without credentials, and where they do not matter. That of a stream can change. */
  readonly caller: Caller | undefined;
  /** Of the client. */
  readonly address: string;
  /** Returns the first value of a metadata key, which must be in lower case. */
  metadata(key: string): string | undefined;
}

/** What is needed to use the store for a call. */
export type Asker = Pick<CallContext, "signal" | "caller">;

/** A call whose client sends one message. */
export interface Call extends CallContext {
  /** The encoded request. */
  readonly request: Uint8Array;
}

/** A call without a time limit, during which users and rights may change. */
export interface StreamCall extends Call {
  /** Only the handler of watches starts before this has resolved. */
  readonly admitted: Promise<void>;
  /** Called when the caller or its rights may have changed, before the next command. It must not call the replica. */
  onRightsChanged: ((before: Caller | undefined) => void) | null;
  /** From now on the call needs this, in place of its rule. Throws if it is denied, or the server has ended it. */
  require(needs: readonly Need[]): void;
  /** For each further request. Extends a simple token, and returns false if the token's time is over. */
  useToken(): boolean;
}

/** A call with one response. */
export interface UnaryCall extends Call {
  /** From now on only the client's own deadline ends the call. */
  liftTimeLimit(): void;
  /**
   * Sends the next parts of a response of `length` bytes, whose last part the handler returns. Resolves when their
   * bytes may change. Only for reads: it rejects if there is no room, and a client may repeat a call that is cut off.
   */
  sendParts(parts: readonly Uint8Array[], length: number): Promise<void>;
}

/** The encoded messages of a call whose client and server may both send any number. */
export interface RawExchange {
  /** The next message of the client; null if it sends no more, or the call is over (see the signal). */
  next(): Promise<Uint8Array | null>;
  /**
   * Sends messages, each in parts. Resolves once the connection has taken them, or the call is over; until then, bytes
   * must not change. A handler that waits for this keeps little for a client that does not read.
   */
  sendAll(messages: readonly (readonly Uint8Array[])[]): Promise<void>;
}

/** The same, with one message at a time. */
export interface Exchange<Request, Response> extends Pick<RawExchange, "sendAll"> {
  next(): Promise<Request | null>;
  send(response: Response): Promise<void>;
}

interface NamedMethod {
  /** `/package.Service/Method`. */
  readonly path: MethodPath;
}

/**
 * Takes and returns encoded messages. Throws or rejects with `BadMessage` for a malformed request, and whatever the
 * handler throws.
 */
export interface UnaryMethod extends NamedMethod {
  readonly kind: "unary";
  invoke(request: Uint8Array, call: UnaryCall): Promise<Uint8Array>;
}

export interface StreamMethod extends NamedMethod {
  readonly kind: "serverStream";
  /**
   * Ends with the handler, which must end soon after the signal. Each message is valid until the next one is requested.
   */
  invoke(request: Uint8Array, call: StreamCall): AsyncIterable<Uint8Array>;
}

export interface ExchangeMethod extends NamedMethod {
  readonly kind: "exchange";
  /** The call ends when the handler does, which it must soon after the signal. */
  invoke(exchange: RawExchange, call: StreamCall): Promise<void>;
}

export type Method = UnaryMethod | StreamMethod | ExchangeMethod;

export function unary<Request, Response>(
  path: MethodPath,
  request: MessageCodec<Request>,
  response: MessageCodec<Response>,
  handle: (message: Request, call: UnaryCall) => Promise<Response>,
): UnaryMethod {
  return {
    kind: "unary",
    path,
    async invoke(bytes, call) {
      return encodeMessage(response, await handle(decode(request, bytes), call));
    },
  };
}

/** For handlers that encode their response themselves. */
export function unaryEncoded<Request>(
  path: MethodPath,
  request: MessageCodec<Request>,
  handle: (message: Request, call: UnaryCall) => Promise<Uint8Array>,
): UnaryMethod {
  return { kind: "unary", path, invoke: (bytes, call) => handle(decode(request, bytes), call) };
}

export function streamEncoded<Request>(
  path: MethodPath,
  request: MessageCodec<Request>,
  handle: (message: Request, call: StreamCall) => AsyncIterable<Uint8Array>,
): StreamMethod {
  return { kind: "serverStream", path, invoke: (bytes, call) => handle(decode(request, bytes), call) };
}

export function serverStream<Request, Response>(
  path: MethodPath,
  request: MessageCodec<Request>,
  response: MessageCodec<Response>,
  handle: (message: Request, call: StreamCall) => AsyncIterable<Response>,
): StreamMethod {
  return {
    kind: "serverStream",
    path,
    async *invoke(bytes, call) {
      for await (const message of handle(decode(request, bytes), call))
        yield encodeMessage(response, message);
    },
  };
}

/** For methods whose requests are a stream, whether they answer with one message or with many. */
export function exchange<Request, Response>(
  path: MethodPath,
  request: MessageCodec<Request>,
  response: MessageCodec<Response>,
  handle: (exchange: Exchange<Request, Response>, call: StreamCall) => Promise<void>,
): ExchangeMethod {
  return {
    kind: "exchange",
    path,
    invoke(raw, call) {
      const next = async (): Promise<Request | null> => {
        const message = await raw.next();
        return message && decode(request, message);
      };
      const send = (message: Response): Promise<void> => raw.sendAll([[encodeMessage(response, message)]]);
      return handle({ next, send, sendAll: (messages) => raw.sendAll(messages) }, call);
    },
  };
}

// A call made by a gRPC client: the messages that it sends and receives, and the status at the end.

import { ErrorCode } from "../http2/codes.js";
import type { HeaderList } from "../http2/header-lists.js";
import type { Stream, StreamReceiver, StreamReset } from "../http2/stream.js";
import { GrpcCode, GrpcError } from "./codes.js";
import { type Deadlines, Timed } from "./deadlines.js";
import { decodeStatusText } from "./header-text.js";
import { MessageReader, type MessageRules } from "./message-reader.js";
import { prefixOf } from "./response-blocks.js";
import { Waiters } from "./waiters.js";

/** The gRPC status of an answer that is not gRPC, by its HTTP status. */
const CODE_OF_HTTP: Readonly<Record<string, number>> = {
  "400": GrpcCode.internal,
  "401": GrpcCode.unauthenticated,
  "403": GrpcCode.permissionDenied,
  "404": GrpcCode.unimplemented,
  "429": GrpcCode.unavailable,
  "502": GrpcCode.unavailable,
  "503": GrpcCode.unavailable,
  "504": GrpcCode.unavailable,
};

/** The gRPC status of a stream that was reset, by its HTTP/2 error code. */
const CODE_OF_RESET: Readonly<Record<number, number>> = {
  [ErrorCode.noError]: GrpcCode.unavailable,
  [ErrorCode.refusedStream]: GrpcCode.unavailable,
  [ErrorCode.cancel]: GrpcCode.canceled,
  [ErrorCode.enhanceYourCalm]: GrpcCode.resourceExhausted,
};

export class ClientCall extends Timed implements StreamReceiver<null> {
  readonly #deadlines: Deadlines;
  readonly #inbox: MessageReader;
  readonly #readers: Waiters;
  readonly #writers: Waiters;
  #stream: Stream<null> | null;
  #encoding: string;
  /** Bytes received that have not been given back to the server's window yet. */
  #unreturned: number;
  #hasHead: boolean;
  /** How the call ended: null if it succeeded, undefined if it is still open. */
  #end: GrpcError | null | undefined;

  constructor(rules: MessageRules, deadlines: Deadlines) {
    super();
    this.#deadlines = deadlines;
    this.#inbox = new MessageReader(rules);
    this.#readers = new Waiters();
    this.#writers = new Waiters();
    this.#stream = null;
    this.#encoding = "identity";
    this.#unreturned = 0;
    this.#hasHead = false;
    this.#end = undefined;
  }

  // ---- For callers

  /**
   * Resolves when the connection has taken the message, or the call has ended. The bytes must not change until then.
   */
  async send(message: Uint8Array): Promise<void> {
    if (this.#end !== undefined) return;
    this.#stream!.sendData(prefixOf(message.length).slice());
    this.#stream!.sendData(message);
    await this.#writers.wait();
  }

  /** Tells the server that no more messages follow. */
  finish(): void {
    this.#stream!.sendEnd(null);
  }

  /** Returns the next message, or null if the call has succeeded. Rejects with `GrpcError` if it has failed. */
  async next(): Promise<Uint8Array | null> {
    for (;;) {
      const message = this.#inbox.next(this.#encoding);
      if (message !== null) return message;
      if (this.#end === null) return null;
      if (this.#end !== undefined) throw this.#end;
      this.#stream!.consumed(this.#unreturned);
      this.#unreturned = 0;
      await this.#readers.wait();
    }
  }

  cancel(): void {
    this.#giveUp(new GrpcError(GrpcCode.canceled, "the call was canceled"));
  }

  // ---- For the client

  begin(stream: Stream<null>, dueAt: number): void {
    this.#stream = stream;
    this.#deadlines.add(this, dueAt);
  }

  override expire(): void {
    this.#giveUp(new GrpcError(GrpcCode.deadlineExceeded, "the deadline has passed"));
  }

  #giveUp(error: GrpcError): void {
    this.#finished(error);
    this.#stream!.reset(ErrorCode.cancel, error.message);
  }

  #finished(end: GrpcError | null): void {
    if (this.#end !== undefined) return;
    this.#end = end;
    this.#deadlines.remove(this);
    this.#readers.wake();
    this.#writers.wake();
  }

  onHeaders(list: HeaderList<null>, isLast: boolean): void {
    if (!this.#hasHead) {
      this.#hasHead = true;
      this.#encoding = list.get("grpc-encoding") ?? "identity";
      const status = list.get(":status")!;
      const type = list.get("content-type") ?? "";
      if (status !== "200" || !type.startsWith("application/grpc")) {
        const text = `the server does not speak gRPC: HTTP status ${status}, content type "${type}"`;
        this.#giveUp(new GrpcError(CODE_OF_HTTP[status] ?? GrpcCode.unknown, text));
        return;
      }
    }
    if (isLast) this.#finished(endOf(list));
  }

  onData(bytes: Uint8Array, from: number, to: number): void {
    this.#inbox.push(bytes, from, to);
    this.#unreturned += to - from;
    this.#readers.wake();
  }

  onEnd(): void {
    this.#finished(new GrpcError(GrpcCode.internal, "the server ended the call without a status"));
  }

  onWritable(): void {
    this.#writers.wake();
  }

  onClosed(reset: StreamReset | null): void {
    const { code, text } = reset ?? { code: ErrorCode.noError, text: "the connection was closed" };
    const isUnseen = code === ErrorCode.refusedStream;
    this.#finished(new GrpcError(CODE_OF_RESET[code] ?? GrpcCode.internal, text, isUnseen));
  }
}

function endOf(list: HeaderList<null>): GrpcError | null {
  const status = list.get("grpc-status") ?? "";
  if (status === "0") return null;
  const code = /^\d{1,2}$/.test(status) ? Number(status) : GrpcCode.unknown;
  return new GrpcError(code, decodeStatusText(list.get("grpc-message") ?? ""));
}

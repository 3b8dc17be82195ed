// A call at a gRPC server, from its header to its last byte. Rules: a method must end every call that it was given,
// even if nobody waits for the answer any more, because only then is its work done. And a call that its client has not
// ended never fails as canceled or with an exceeded deadline, because clients would send it again.
import { ErrorCode } from "../http2/codes.js";
import type { HeaderList } from "../http2/header-lists.js";
import type { Stream, StreamReceiver } from "../http2/stream.js";
import { GrpcCode, GrpcError } from "./codes.js";
import { type Deadlines, Timed } from "./deadlines.js";
import { decodeBinary, textOfField } from "./header-text.js";
import { MessageReader, type MessageRules, messageLength, PREFIX_BYTES } from "./message-reader.js";
import { END_OK, failureBlock, HEAD, prefixOf } from "./response-blocks.js";
import { Waiters } from "./waiters.js";

/** Serves the calls to one path. It must not throw. */
export interface GrpcMethod {
  /**
   * False: the client sends one message, and `serve` is called once it is here. True: `serve` reads messages with
   * `next`.
   */
  readonly takesStream: boolean;
  /** The server cancels a call this long after its request, unless the client's own deadline comes first. */
  readonly timeLimitMs: number;
  /** Answers with `reply`, or with `send` and `end`, or with `fail`. */
  serve(call: ServerCall, request: Uint8Array): void;
}

/** What the header of a request says. It is worked out only once for all requests with the same header. */
export interface RequestHead {
  readonly method: GrpcMethod;
  /** How compressed messages are encoded. */
  readonly encoding: string;
}

/** The other end of a connection. */
export interface Client {
  readonly address: string;
  /** Of its certificate; empty if it has shown none that a trusted CA has signed. */
  readonly commonName: string;
}

/** Limits what all calls together may hold. */
export interface CallBudget {
  /** Returns null if one more call may begin, otherwise the error for it. `unsentBytes` wait on its connection. */
  begin(takesStream: boolean, unsentBytes: number): GrpcError | null;
  end(takesStream: boolean): void;
  /** Adds to the bytes that are held (or subtracts). Returns false, and changes nothing, if that would be too much. */
  hold(bytes: number): boolean;
  /** The same for an answer, which is never refused. */
  holdAnswer(bytes: number): void;
  /** Whether there is room for a connection on which this many bytes would wait. */
  allows(unsentBytes: number): boolean;
  tooMuch(): GrpcError;
}

/** What all calls of a server share. */
export interface CallHost extends MessageRules {
  /** How long a request may take to arrive completely after its header. */
  readonly arrivalTimeoutMs: number;
  readonly budget: CallBudget;
  readonly deadlines: Deadlines;
}

const NO_BYTES = new Uint8Array(0);
/** The longest message that Go's gRPC sends or receives. */
const MAX_ANSWER_BYTES = 2 ** 31 - 1;

export class ServerCall extends Timed implements StreamReceiver<RequestHead> {
  readonly client: Client;
  readonly #host: CallHost;
  readonly #stream: Stream<RequestHead>;
  readonly #list: HeaderList<RequestHead>;
  /** The request, if it arrived in one piece. */
  #request: Uint8Array | null;
  /** Messages that arrive in pieces, or that the method has not read yet. */
  #inbox: MessageReader | null;
  /** Bytes received that have not been given back to the client's window yet. */
  #unreturned: number;
  #hasAllMessages: boolean;
  #hasHead: boolean;
  /** The method has received the call and has not ended it yet. */
  #isServed: boolean;
  #isClosed: boolean;
  #held: number;
  #heldAnswer: number;
  /** A part of the only message of the answer has been sent. */
  #isInParts: boolean;
  /** The part of `#held` by which the last message grew when it was unpacked. */
  #unpacked: number;
  /** The client's own deadline. */
  readonly #clientDueAt: number;
  #cancel: ((isGone: boolean) => void) | null;
  /** Methods that wait for a message, or for their answer to be sent. */
  #readers: Waiters | null;
  #writers: Waiters | null;

  /** `timeoutMs` is the client's own timeout. */
  constructor(
    host: CallHost,
    stream: Stream<RequestHead>,
    list: HeaderList<RequestHead>,
    timeoutMs: number,
    client: Client,
  ) {
    super();
    this.client = client;
    this.#host = host;
    this.#stream = stream;
    this.#list = list;
    this.#request = null;
    this.#inbox = null;
    this.#unreturned = 0;
    this.#hasAllMessages = false;
    this.#hasHead = false;
    this.#isServed = false;
    this.#isClosed = false;
    this.#held = 0;
    this.#heldAnswer = 0;
    this.#isInParts = false;
    this.#unpacked = 0;
    this.#clientDueAt = stream.now + timeoutMs;
    this.#cancel = null;
    this.#readers = null;
    this.#writers = null;
  }

  // ---- For methods

  /** The first value of a metadata key. The key must be in lower case. */
  metadata(key: string): string | undefined {
    const value = this.#list.get(key);
    return value === undefined ? undefined : textOfField(value);
  }

  /** The same, faster, for values that are ASCII. */
  field(key: string): string | undefined {
    return this.#list.get(key);
  }

  /** The value of a key that ends in `-bin`; undefined if it is missing or not valid. */
  binaryMetadata(key: string): Uint8Array | undefined {
    return decodeBinary(this.#list.get(key) ?? "?") ?? undefined;
  }

  /**
   * `cancel` is called when nobody can use the answer any more, because the client has ended the call (`isGone`) or the
   * time is over. The method must still end the call.
   */
  onCancel(cancel: (isGone: boolean) => void): void {
    this.#cancel = cancel;
  }

  /** Returns the next message of a client that sends several; null if there are no more, or the call is over. */
  async next(): Promise<Uint8Array | null> {
    for (;;) {
      if (this.#isClosed) return null;
      const message = this.#nextMessage();
      // The call may have been closed, if the message was refused.
      if (message !== null || this.#hasAllMessages || this.#isClosed) return message;
      // Everything that has arrived has been used.
      this.#stream.consumed(this.#unreturned);
      this.#hold(-this.#unreturned);
      this.#unreturned = 0;
      this.#readers ??= new Waiters();
      await this.#readers.wait();
    }
  }

  /** From now on only the client's own deadline cancels the call. */
  liftTimeLimit(): void {
    if (!this.#isClosed) this.#limitTime(Number.POSITIVE_INFINITY);
  }

  /**
   * Sends the next parts of the answer's only message, which has `length` bytes; `reply` sends the rest. Otherwise like
   * `send`. At first it rejects with `GrpcError` if the budget has no room.
   */
  async sendParts(parts: readonly Uint8Array[], length: number): Promise<void> {
    if (this.#isClosed) return;
    const bytes = parts.reduce((sum, part) => sum + part.length, 0);
    if (!this.#isInParts) {
      const { budget } = this.#host;
      if (length > MAX_ANSWER_BYTES) throw answerTooLong(length);
      if (!budget.allows(this.#stream.unsentOnConnection + bytes)) throw budget.tooMuch();
      this.#isInParts = true;
      this.#sendHead();
      this.#stream.sendData(prefixOf(length).slice());
    }
    for (const part of parts) this.#stream.sendData(part);
    await this.#untilSent(bytes);
  }

  /** Sends the only message of the answer, or its last part, and ends the call. */
  reply(message: Uint8Array): void {
    if (this.#isInParts) {
      this.#stream.sendData(message);
      this.#finish(END_OK);
      return;
    }
    this.#isServed = false;
    if (this.#isClosed) {
      this.#release();
      return;
    }
    this.#stream.respond(HEAD, prefixOf(message.length), message, END_OK);
    // Usually everything could be sent at once, and nothing is held any more.
    if (this.#isClosed) return;
    this.#heldAnswer = message.length;
    this.#host.budget.holdAnswer(message.length);
  }

  /**
   * Sends one of several messages. Resolves once it is sent, or never will be. The bytes must not change until then.
   */
  async send(message: Uint8Array): Promise<void> {
    if (this.#isClosed) return;
    this.#sendHead();
    this.#stream.sendData(prefixOf(message.length).slice());
    this.#stream.sendData(message);
    await this.#untilSent(message.length);
  }

  async #untilSent(bytes: number): Promise<void> {
    const { budget } = this.#host;
    budget.holdAnswer(bytes);
    this.#writers ??= new Waiters();
    await this.#writers.wait();
    budget.holdAnswer(-bytes);
  }

  /**
   * Sends several messages, each in parts, like `send`. They do not count against the limits, because calls may share
   * their memory: the method itself must limit how many it sends at a time.
   */
  async sendAll(messages: readonly (readonly Uint8Array[])[]): Promise<void> {
    if (this.#isClosed) return;
    this.#sendHead();
    for (const parts of messages) {
      this.#stream.sendData(prefixOf(parts.reduce((sum, part) => sum + part.length, 0)).slice());
      for (const part of parts) this.#stream.sendData(part);
    }
    this.#writers ??= new Waiters();
    await this.#writers.wait();
  }

  /** Ends the call after the last of several messages. */
  end(): void {
    this.#sendHead();
    this.#finish(END_OK);
  }

  fail(code: number, text: string): void {
    // A status cannot follow half a message. Clients take this reset for `Unavailable`, and may try again.
    if (this.#isInParts) this.#stream.reset(ErrorCode.refusedStream, text);
    this.#finish(failureBlock(code, text, !this.#hasHead));
  }

  #finish(block: Uint8Array): void {
    this.#isServed = false;
    if (this.#isClosed) this.#release();
    else this.#stream.sendEnd(block);
  }

  #sendHead(): void {
    if (this.#hasHead) return;
    this.#hasHead = true;
    this.#stream.sendHeaders(HEAD);
  }

  // ---- For the server

  /** Called when the header has arrived. */
  begin(): void {
    const { method } = this.#list.meaning!;
    // Its client may read late, for example because it handles one event after the other.
    this.#stream.mayStall = method.takesStream;
    if (method.takesStream) this.#serve(method, NO_BYTES);
    else this.#limitTime(this.#host.arrivalTimeoutMs);
  }

  #serve(method: GrpcMethod, request: Uint8Array): void {
    this.#limitTime(method.timeLimitMs);
    this.#isServed = true;
    method.serve(this, request);
  }

  #limitTime(ms: number): void {
    const { deadlines } = this.#host;
    deadlines.remove(this);
    deadlines.add(this, Math.min(this.#clientDueAt, this.#stream.now + ms));
  }

  /** A client's trailers mean nothing except that the request is complete. */
  onHeaders(): void {
    this.onEnd();
  }

  onData(bytes: Uint8Array, from: number, to: number): void {
    if (!this.#hold(to - from)) {
      this.#refuse(this.#host.budget.tooMuch());
      return;
    }
    const { takesStream } = this.#list.meaning!.method;
    const isFirst = this.#request === null && this.#inbox === null;
    if (isFirst && !takesStream && isOneMessage(bytes, from, to) && to - from <= this.#host.maxMessageBytes) {
      this.#request = bytes.subarray(from + PREFIX_BYTES, to);
      return;
    }
    this.#inbox ??= new MessageReader(this.#host);
    this.#inbox.push(bytes, from, to);
    if (takesStream) {
      this.#unreturned += to - from;
      this.#readers?.wake();
      return;
    }
    this.#stream.consumed(to - from);
    if (this.#request !== null || this.#inbox.hasMore) this.#refuse(notOneMessage());
    else this.#checked(this.#inbox, (inbox) => inbox.checkNext());
  }

  onEnd(): void {
    this.#hasAllMessages = true;
    const { method } = this.#list.meaning!;
    if (method.takesStream) {
      this.#readers?.wake();
      return;
    }
    const request = this.#request ?? this.#nextMessage();
    this.#request = null;
    if (this.#isClosed) return;
    if (request === null) this.#refuse(notOneMessage());
    else this.#serve(method, request);
  }

  onWritable(): void {
    this.#writers?.wake();
  }

  onClosed(): void {
    this.#isClosed = true;
    this.#host.deadlines.remove(this);
    // A method that has not answered yet is told to stop, because nobody is waiting for its answer. The call counts
    // against the limits until the method has ended it.
    if (this.#isServed) this.#cancel?.(true);
    else this.#release();
    this.#readers?.wake();
    this.#writers?.wake();
  }

  override expire(): void {
    if (this.#isServed) this.#cancel?.(false);
    else if (!this.#stream.isEnding) {
      this.#refuse(new GrpcError(GrpcCode.unavailable, "the request did not arrive in time"));
    }
  }

  /** Returns null if no message is complete, or if the call was refused because of it. */
  #nextMessage(): Uint8Array | null {
    const inbox = this.#inbox;
    if (inbox === null) return null;
    this.#hold(-this.#unpacked);
    this.#unpacked = 0;
    const before = inbox.length;
    const message = this.#checked(inbox, () => inbox.next(this.#list.meaning!.encoding));
    if (message === null) return null;
    // An unpacked message is larger than the bytes that arrived, and only those have been counted so far.
    const more = PREFIX_BYTES + message.length - (before - inbox.length);
    if (!this.#hold(more)) {
      this.#refuse(this.#host.budget.tooMuch());
      return null;
    }
    this.#unpacked = more;
    return message;
  }

  /** Returns null if the call was refused because of what has arrived. */
  #checked<T>(inbox: MessageReader, read: (inbox: MessageReader) => T): T | null {
    try {
      return read(inbox);
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error;
      this.#refuse(error);
      return null;
    }
  }

  /** Ends the call with an error before its method has received it, or in place of the method. */
  #refuse({ code, message }: GrpcError): void {
    this.#stream.sendEnd(failureBlock(code, message, !this.#hasHead));
  }

  #hold(bytes: number): boolean {
    if (!this.#host.budget.hold(bytes)) return false;
    this.#held += bytes;
    return true;
  }

  #release(): void {
    this.#hold(-this.#held);
    this.#host.budget.holdAnswer(-this.#heldAnswer);
    this.#host.budget.end(this.#list.meaning!.method.takesStream);
  }
}

const answerTooLong = (length: number): GrpcError =>
  new GrpcError(
    GrpcCode.resourceExhausted,
    `grpc: trying to send message larger than max (${length} vs. ${MAX_ANSWER_BYTES})`,
  );

const notOneMessage = (): GrpcError =>
  new GrpcError(GrpcCode.internal, "the request is not one whole message");

function isOneMessage(bytes: Uint8Array, from: number, to: number): boolean {
  return (
    to - from >= PREFIX_BYTES && bytes[from] === 0 && messageLength(bytes, from) === to - from - PREFIX_BYTES
  );
}

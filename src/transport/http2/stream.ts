// One request and its response on an HTTP/2 connection, as seen by the layer above: what it can do with the stream, and
// what it is told about it. The fields without a comment are for the connection.
import type { HeaderList } from "./header-lists.js";

/** Why a stream has ended early. */
export interface StreamReset {
  /** One of `ErrorCode`, or any other number that the other end sent. */
  readonly code: number;
  readonly text: string;
}

/** What the layer above is told about one stream. The connection's methods make these calls before they return. */
export interface StreamReceiver<Meaning> {
  /** Header fields: those of the response, on a client, or trailers. `isLast` says that nothing follows them. */
  onHeaders(list: HeaderList<Meaning>, isLast: boolean): void;
  /** The bytes stay valid for as long as they are kept, but share memory with others. */
  onData(bytes: Uint8Array, from: number, to: number): void;
  /** The other end has sent everything. Not called if the last thing that it sent was a header block. */
  onEnd(): void;
  /** Everything that was waiting has been sent, so more can be written. */
  onWritable(): void;
  /** Always called, and always last. Null if both sides have sent everything that they had to. */
  onClosed(reset: StreamReset | null): void;
}

/** What a stream needs from its connection. */
export interface StreamHost<Meaning> {
  /** The time at the connection's last `receive` or `tick`. */
  readonly now: number;
  readonly sender: { readonly waitingBytes: number };
  respond(
    stream: Stream<Meaning>,
    head: Uint8Array,
    prefix: Uint8Array,
    body: Uint8Array,
    tail: Uint8Array,
  ): void;
  sendHeaders(stream: Stream<Meaning>, block: Uint8Array): void;
  sendData(stream: Stream<Meaning>, bytes: Uint8Array): void;
  sendEnd(stream: Stream<Meaning>, trailers: Uint8Array | null): void;
  reset(stream: Stream<Meaning>, reset: StreamReset): void;
  consumed(stream: Stream<Meaning>, bytes: number): void;
}

export class Stream<Meaning> {
  readonly #host: StreamHost<Meaning>;
  readonly id: number;
  receiver: StreamReceiver<Meaning> | null = null;
  /** Both sides have sent everything, or the stream was reset. */
  isClosed = false;
  /** The other end has sent everything. */
  isRemoteDone = false;
  /** This end has handed over everything that it wants to send. */
  isEnding = false;

  /** The response has begun. Only used by clients. */
  hasHead = false;
  /** Bytes that are still missing from a body whose length was announced; -1 if it was not. */
  bodyLeft = -1;
  /** Bytes received that have not been given back to the other end's window, and how many of them may be. */
  received = 0;
  returnable = 0;

  /** How much the stream's window has grown beyond its initial size, minus what has been sent. */
  credit = 0;
  /** Data to be sent. The first `sentOfFirst` bytes of the first piece have already been sent. */
  waiting: Uint8Array[] | null = null;
  sentOfFirst = 0;
  waitingBytes = 0;
  /** Trailers that end the stream after all its data; null if the data itself ends it. */
  trailers: Uint8Array | null = null;
  /** The other end may take as long as it wants to read, because whoever writes to the stream limits what waits. */
  mayStall = false;
  /** When some of the stream's data was last sent, if more is waiting. */
  movedAt = 0;

  constructor(host: StreamHost<Meaning>, id: number) {
    this.#host = host;
    this.id = id;
  }

  /** The time at the connection's last `receive` or `tick`. */
  get now(): number {
    return this.#host.now;
  }

  /** Bytes of data that wait to be sent on all streams of the connection. */
  get unsentOnConnection(): number {
    return this.#host.sender.waitingBytes;
  }

  /** Sends a whole response: header, body in two parts, and trailers. `prefix` may be reused afterwards. */
  respond(head: Uint8Array, prefix: Uint8Array, body: Uint8Array, tail: Uint8Array): void {
    this.#host.respond(this, head, prefix, body, tail);
  }

  /** Sends a header block, which must come before any data. */
  sendHeaders(block: Uint8Array): void {
    this.#host.sendHeaders(this, block);
  }

  /** The bytes must not change until they have been sent. To send a lot, wait for `onWritable` in between. */
  sendData(bytes: Uint8Array): void {
    this.#host.sendData(this, bytes);
  }

  /** Ends the stream, with trailers if they are given. */
  sendEnd(trailers: Uint8Array | null): void {
    this.#host.sendEnd(this, trailers);
  }

  /** Ends the stream at once. */
  reset(code: number, text: string): void {
    this.#host.reset(this, { code, text });
  }

  /** This many bytes of `onData` have been used, so the other end may send as many more. */
  consumed(bytes: number): void {
    this.#host.consumed(this, bytes);
  }
}

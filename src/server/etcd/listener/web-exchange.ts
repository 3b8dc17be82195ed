// An HTTP request that is not gRPC, with its response, over either version of HTTP.

import type { IncomingMessage, ServerResponse } from "node:http";
import { ByteWriter } from "../../../base/bytes.js";
import { plainAddress } from "../../../base/host-port.js";
import type { RequestHead } from "../../../transport/grpc/server-call.js";
import { Waiters } from "../../../transport/grpc/waiters.js";
import { encodeHeaders } from "../../../transport/http2/header-encoder.js";
import type { HeaderList } from "../../../transport/http2/header-lists.js";
import type { Stream, StreamReceiver } from "../../../transport/http2/stream.js";

export interface WebExchange {
  readonly method: string;
  /** With the query. */
  readonly path: string;
  /** Of the client. */
  readonly address: string;
  /** The body ends only with the connection, as that of a WebSocket does. */
  readonly isEndless: boolean;
  /** The first value of a header field, whose name must be in lower case. */
  field(name: string): string | undefined;
  /** The next part of the body; null at its end, or when the client is gone. */
  read(): Promise<Uint8Array | null>;
  begin(status: number, fields: Readonly<Record<string, string>>): void;
  /** Resolves once the connection has taken the text, or the client is gone. */
  write(text: string): Promise<void>;
  end(): void;
  /** The client has gone before the end of the response. */
  readonly isGone: boolean;
  /** Called when that happens. */
  onGone: () => void;
}

export async function skipBody(web: WebExchange): Promise<void> {
  while ((await web.read()) !== null);
}

export class Http1Exchange implements WebExchange {
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #parts: AsyncIterator<Buffer>;
  readonly #stallTimeoutMs: number;
  readonly method: string;
  readonly path: string;
  readonly address: string;
  readonly isEndless = false;
  isGone = false;
  onGone: () => void = () => {};

  /** A client that does not take what it is sent is disconnected after `stallTimeoutMs`. */
  constructor(request: IncomingMessage, response: ServerResponse, stallTimeoutMs: number) {
    this.#request = request;
    this.#response = response;
    this.#parts = request[Symbol.asyncIterator]();
    this.#stallTimeoutMs = stallTimeoutMs;
    this.method = request.method ?? "";
    this.path = request.url ?? "";
    this.address = plainAddress(request.socket.remoteAddress);
    response.once("close", () => {
      if (response.writableFinished) return;
      this.isGone = true;
      this.onGone();
    });
  }

  field(name: string): string | undefined {
    const value = this.#request.headers[name];
    return Array.isArray(value) ? value[0] : value;
  }

  async read(): Promise<Uint8Array | null> {
    try {
      const { value, done } = await this.#parts.next();
      return done ? null : value;
    } catch {
      // The connection is closed, which `onGone` reports.
      return null;
    }
  }

  begin(status: number, fields: Readonly<Record<string, string>>): void {
    this.#response.writeHead(status, fields);
  }

  write(text: string): Promise<void> {
    const response = this.#response;
    if (response.write(text) || response.destroyed) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = setTimeout(() => response.destroy(), this.#stallTimeoutMs);
      const goOn = (): void => {
        clearTimeout(timer);
        response.removeListener("drain", goOn);
        response.removeListener("close", goOn);
        resolve();
      };
      response.once("drain", goOn);
      response.once("close", goOn);
    });
  }

  end(): void {
    this.#response.end();
    // The next request on the connection comes after it.
    void skipBody(this);
  }
}

export class Http2Exchange implements WebExchange, StreamReceiver<RequestHead> {
  readonly #stream: Stream<RequestHead>;
  readonly #list: HeaderList<RequestHead>;
  /** A copy, because a frame of one byte would keep all that was read from the socket with it. */
  #arrived: ByteWriter;
  readonly #readers: Waiters;
  readonly #writers: Waiters;
  #isWhole: boolean;
  #isClosed = false;
  readonly method: string;
  readonly path: string;
  readonly address: string;
  readonly isEndless = false;
  isGone = false;
  onGone: () => void = () => {};

  constructor(stream: Stream<RequestHead>, list: HeaderList<RequestHead>, address: string) {
    this.address = address;
    this.#stream = stream;
    this.#list = list;
    this.#arrived = new ByteWriter(0);
    this.#readers = new Waiters();
    this.#writers = new Waiters();
    this.#isWhole = stream.isRemoteDone;
    this.method = list.get(":method")!;
    this.path = list.get(":path")!;
  }

  field(name: string): string | undefined {
    return this.#list.get(name);
  }

  async read(): Promise<Uint8Array | null> {
    while (this.#arrived.length === 0 && !this.#isWhole && !this.#isClosed) await this.#readers.wait();
    const bytes = this.#arrived.finish();
    if (bytes.length === 0 || this.#isClosed) return null;
    this.#arrived = new ByteWriter(0);
    this.#stream.consumed(bytes.length);
    return bytes;
  }

  begin(status: number, fields: Readonly<Record<string, string>>): void {
    if (this.#isClosed) return;
    this.#stream.sendHeaders(encodeHeaders([":status", String(status), ...Object.entries(fields).flat()]));
  }

  async write(text: string): Promise<void> {
    if (this.#isClosed) return;
    this.#stream.sendData(Buffer.from(text));
    await this.#writers.wait();
  }

  end(): void {
    if (!this.#isClosed) this.#stream.sendEnd(null);
  }

  onHeaders(): void {
    this.onEnd();
  }

  onData(bytes: Uint8Array, from: number, to: number): void {
    this.#arrived.raw(bytes.subarray(from, to));
    this.#readers.wake();
  }

  onEnd(): void {
    this.#isWhole = true;
    this.#readers.wake();
  }

  onWritable(): void {
    this.#writers.wake();
  }

  onClosed(reset: unknown): void {
    this.#isClosed = true;
    this.#readers.wake();
    this.#writers.wake();
    if (reset === null) return;
    this.isGone = true;
    this.onGone();
  }
}

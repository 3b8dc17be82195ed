// For tests: the other end of a connection. It can send anything, and reads what it receives frame by frame.
import { concatBytes } from "../../base/bytes.js";
import { bytesOfLatin1 } from "../../base/latin1.js";
import { Flag, FrameKind, PREFACE } from "./codes.js";
import { Http2Connection } from "./connection.js";
import { FrameReader, uint31At } from "./frame-reader.js";
import { FrameWriter } from "./frame-writer.js";
import { encodeHeaders } from "./header-encoder.js";
import { type ConnectionLimits, DEFAULT_CONNECTION_LIMITS } from "./limits.js";
import type { Stream, StreamReceiver, StreamReset } from "./stream.js";

export interface Frame {
  readonly kind: number;
  readonly flags: number;
  readonly id: number;
  readonly payload: Uint8Array;
}

/** What the server under test was told about one request. */
export class Served implements StreamReceiver<string> {
  readonly stream: Stream<string>;
  readonly path: string;
  readonly received: Uint8Array[] = [];
  /** Whether each piece of data is given back to the window at once. */
  takesData = true;
  isEnded = false;
  writable = 0;
  closed: (StreamReset | null)[] = [];

  constructor(stream: Stream<string>, path: string) {
    this.stream = stream;
    this.path = path;
  }

  get body(): Uint8Array {
    return concatBytes(this.received);
  }

  onHeaders(_list: unknown, isLast: boolean): void {
    if (isLast) this.onEnd();
  }

  onData(bytes: Uint8Array, from: number, to: number): void {
    this.received.push(bytes.slice(from, to));
    if (this.takesData) this.stream.consumed(to - from);
  }

  onEnd(): void {
    this.isEnded = true;
  }

  onWritable(): void {
    this.writable += 1;
  }

  onClosed(reset: StreamReset | null): void {
    this.closed.push(reset);
  }
}

export const REQUEST = encodeHeaders([
  ":method",
  "POST",
  ":scheme",
  "http",
  ":path",
  "/a",
  ":authority",
  "b",
]);
export const OK = encodeHeaders([":status", "200"]);

/** A server, and a client connected to it that follows no rules. */
export class RawPeer {
  readonly server: Http2Connection<string>;
  readonly served: Served[] = [];
  readonly out = new FrameWriter();
  readonly #reader = new FrameReader();
  now = 1000;

  /** `onRequest` is called when a request begins; `preface` is what the client sends first. */
  constructor(
    limits: Partial<ConnectionLimits> = {},
    onRequest: (served: Served) => void = () => {},
    preface = PREFACE,
  ) {
    this.server = new Http2Connection<string>(
      {
        role: "server",
        limits: { ...DEFAULT_CONNECTION_LIMITS, ...limits },
        varyingField: "grpc-timeout",
        onOutput: () => {},
        accept: (stream, list) => {
          const served = new Served(stream, list.get(":path")!);
          this.served.push(served);
          onRequest(served);
          return served;
        },
      },
      this.now,
    );
    this.out.raw(bytesOfLatin1(preface));
    this.out.settings(0, []);
    this.send();
    this.read();
  }

  /** Sends what was written to `out`. */
  send(): void {
    const bytes = this.out.take();
    if (bytes !== null) this.server.receive(bytes, this.now);
  }

  frame(kind: number, flags: number, id: number, payload: Uint8Array | readonly number[] = []): void {
    this.out.frame(kind, flags, id, Uint8Array.from(payload));
    this.send();
  }

  request(id: number, isLast = true): void {
    this.out.headers(id, REQUEST, isLast);
    this.send();
  }

  /** Enlarges the window of a stream, or that of the connection (id 0). */
  widen(id: number, bytes: number): void {
    this.out.number(FrameKind.windowUpdate, id, bytes);
    this.send();
  }

  /** The frames that the server sends now, if its socket takes `room` bytes. */
  read(room = 2 ** 30): Frame[] {
    const frames: Frame[] = [];
    this.#reader.feed(this.server.output(room) ?? new Uint8Array(0), 0);
    while (this.#reader.next()) {
      const { kind, flags, id, bytes, from, to } = this.#reader;
      frames.push({ kind, flags, id, payload: bytes.slice(from, to) });
    }
    return frames;
  }

  /** Lets `seconds` pass on the server's clock. */
  pass(seconds: number): void {
    for (let i = 0; i < seconds; i += 1) {
      this.now += 1000;
      this.server.tick(this.now);
    }
  }

  /** The error code with which the server has ended the connection; null if it has not. */
  get faultCode(): number | null {
    return this.server.fault?.code ?? null;
  }
}

/** The error codes of the RST_STREAM frames among `frames`, by stream. */
export function resetsOf(frames: readonly Frame[]): Map<number, number> {
  const resets = frames.filter(({ kind }) => kind === FrameKind.resetStream);
  return new Map(resets.map(({ id, payload }) => [id, uint31At(payload, 0)]));
}

export const isLastOf = (frame: Frame): boolean => (frame.flags & Flag.endStream) !== 0;

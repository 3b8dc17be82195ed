// One socket of a forwarded connection. As with a socket of the kernel, what has arrived can still be read after the
// connection has broken, whereas Node.js drops that at the first error (M16).
import type { Socket } from "node:net";
import type { Clock } from "../../base/clock.js";
import type { SocketControl } from "./socket-control.js";

/** Linux reports this code only if the other side had ended its stream before it was gone. */
const GONE_AFTER_END = "EPIPE";
const CLOSED = "closed";

export interface EndpointEvents {
  onData(bytes: Buffer): void;
  /** It is called at most once, and only if the other side has ended its stream in order. */
  onEnd(): void;
  /** `isBroken` or `isExhausted` has changed. */
  onChange(): void;
}

type Done = (error?: Error | null) => void;

export class Endpoint {
  readonly socket: Socket;
  readonly #control: SocketControl;
  readonly #events: EndpointEvents;
  /** The code of the first error. */
  #error: string | null = null;
  /** Whether nothing more will be read. */
  isExhausted = false;

  /** No event comes before the caller's turn has ended. */
  constructor(socket: Socket, control: SocketControl, clock: Clock, events: EndpointEvents) {
    this.socket = socket;
    this.#control = control;
    this.#events = events;
    // Some protocols take the end of the stream for a confirmation, so only `end` may cause one, and not even a kill.
    control.resetOnClose(socket, true);
    socket.once("finish", () => control.resetOnClose(socket, false));
    this.#surviveWriteErrors(clock);
    if (socket.destroyed) {
      // A listener for data would start a flow, which drops what is buffered.
      clock.soon(this.#onClosed);
      return;
    }
    socket.on("data", events.onData).on("error", this.#onClosed).on("close", this.#onClosed);
    if (socket.readableEnded) clock.soon(this.#onEnd);
    else socket.once("end", this.#onEnd);
  }

  /** Whether nothing more can be sent. */
  get isBroken(): boolean {
    return this.#error !== null;
  }

  /** How many of the bytes that were written have not reached the other machine. */
  get undeliveredBytes(): number {
    const { socket } = this;
    const isEnding = socket.writableEnded && !socket.writableFinished;
    return socket.writableLength + Number(isEnding) + this.#control.unacknowledgedBytes(socket);
  }

  /** Node.js does not watch a socket whose stream has ended, so it misses a reset, or a keep-alive that fails. */
  checkForError(): void {
    if (this.#error === null) this.#noteError(this.#control.takeError(this.socket));
  }

  #noteError(code: string | null): void {
    if (code === null || this.#error !== null) return;
    this.#error = code;
    this.#events.onChange();
  }

  #surviveWriteErrors(clock: Clock): void {
    const { socket } = this;
    const { _write: write, _writev: writeMany, _final: end } = socket;
    const noting =
      (done: Done): Done =>
      (error) => {
        if (error) this.#noteError((error as NodeJS.ErrnoException).code ?? CLOSED);
        done();
      };
    socket._write = (chunk, encoding, done) => write.call(socket, chunk, encoding, noting(done));
    socket._writev = (chunks, done) => writeMany!.call(socket, chunks, noting(done));
    // TLS discards the records that it has received but not passed on, which it has while it calls back for a read.
    socket._final = (done) =>
      clock.soon(() => {
        // TLS writes a last record, and would swallow the error, after which a reset reads like an orderly end.
        this.checkForError();
        end.call(socket, noting(done));
      });
  }

  /** A read also finds the end of the stream if a write has taken the error, and on Node.js 20 right behind data. */
  readonly #onEnd = (): void => {
    this.checkForError();
    this.isExhausted = true;
    if (this.#error === null || this.#error === GONE_AFTER_END) this.#events.onEnd();
    this.#events.onChange();
  };

  readonly #onClosed = (): void => {
    const { socket } = this;
    socket.off("data", this.#events.onData).off("end", this.#onEnd);
    for (let bytes = socket.read(); bytes !== null; bytes = socket.read()) this.#events.onData(bytes);
    this.#error ??= CLOSED;
    this.isExhausted = true;
    this.#events.onChange();
  };
}

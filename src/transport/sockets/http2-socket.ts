// Connects an HTTP/2 connection to a Node.js socket, plain or TLS. Everything produced in one turn of the event loop
// leaves in one write. The socket is always read, even if the other end does not take what is sent to it.
import type { Socket } from "node:net";
import {
  clearInterval,
  clearTimeout,
  performance,
  setImmediate,
  setInterval,
  setTimeout,
} from "../../runtime/timers.js";
import type { Http2Connection } from "../http2/connection.js";

/** How many bytes the socket may buffer. More data waits in the connection, where streams take turns. */
const ROOM_BYTES = 256 * 1024;
const TICK_MS = 1000;
/** Time for the other end to read why the connection ends. */
const LINGER_MS = 1000;

type AnyConnection = Pick<
  Http2Connection<unknown>,
  "receive" | "output" | "written" | "tick" | "disconnected" | "isOver" | "fault" | "close"
>;

/** The sockets that have something to send at the end of this turn. */
let waiting: Http2Socket[] = [];

function flushAll(): void {
  const sockets = waiting;
  waiting = [];
  for (const socket of sockets) socket.flush();
}

export class Http2Socket {
  readonly #socket: Socket;
  readonly #connection: AnyConnection;
  readonly #stallTimeoutMs: number;
  #isWaiting = false;
  #isEnding = false;
  /** When the socket last sent something. */
  #movedAt: number;
  readonly #onWritten: () => void;

  constructor(socket: Socket, connection: AnyConnection, stallTimeoutMs: number) {
    this.#socket = socket;
    this.#connection = connection;
    this.#stallTimeoutMs = stallTimeoutMs;
    this.#movedAt = performance.now();
    this.#onWritten = () => {
      this.#movedAt = performance.now();
    };
    const timer = setInterval(() => this.#tick(), TICK_MS);
    timer.unref();
    socket.on("data", (chunk: Buffer) => {
      if (this.#isEnding) return;
      // A plain Uint8Array, because views of a Buffer would also be Buffers, which are slower and print differently.
      connection.receive(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length), performance.now());
      this.wake();
    });
    socket.on("drain", () => this.wake());
    socket.on("error", () => socket.destroy());
    // The other end sends nothing more, so it cannot open a window or end a call either.
    socket.on("end", () => socket.end());
    socket.on("close", () => {
      clearInterval(timer);
      this.#isEnding = true;
      connection.disconnected();
    });
    // It was paused to detect the protocol.
    socket.resume();
    this.wake();
  }

  /** Called when there is something to send, which happens at the end of the turn. */
  wake(): void {
    if (this.#isWaiting || this.#isEnding) return;
    this.#isWaiting = true;
    if (waiting.push(this) === 1) setImmediate(flushAll);
  }

  flush(): void {
    this.#isWaiting = false;
    if (this.#isEnding) return;
    const socket = this.#socket;
    if (socket.writableLength === 0) this.#connection.written();
    const room = ROOM_BYTES - socket.writableLength;
    const bytes = this.#connection.output(room);
    if (bytes !== null) {
      if (socket.writableLength === 0) socket.write(bytes);
      else socket.write(bytes, this.#onWritten);
      if (socket.writableLength === 0) {
        this.#connection.written();
        // If the system takes everything at once, there is no `drain` event, but there may be more to send.
        if (bytes.length >= room) this.wake();
      }
    }
    if (this.#connection.isOver) this.#end();
  }

  /** Everything has been sent. Gives the other end time to read it, then closes the socket. */
  #end(): void {
    this.#isEnding = true;
    const socket = this.#socket;
    socket.end();
    const timer = setTimeout(() => socket.destroy(), LINGER_MS);
    socket.once("close", () => clearTimeout(timer));
  }

  #tick(): void {
    const now = performance.now();
    if (this.#socket.writableLength === 0) this.#movedAt = now;
    else if (now - this.#movedAt >= this.#stallTimeoutMs) {
      // The other end does not read, even though its windows are open (CVE-2019-9517).
      this.#socket.destroy();
      return;
    }
    this.#connection.tick(now);
    this.wake();
  }
}

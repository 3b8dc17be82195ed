// Decides which stream's data is sent next. Streams take turns frame by frame, so that a short answer does not wait for
// a long one. A stream whose window is closed is skipped until it opens.
import { DEFAULT_WINDOW, MAX_FRAME_BYTES, MAX_WINDOW } from "./codes.js";
import { FrameWriter } from "./frame-writer.js";
import type { Stream } from "./stream.js";

export class Sender<Meaning> {
  readonly out: FrameWriter;
  /** Bytes that the connection's window allows, for all streams together. */
  window: number;
  /** Size of the other end's window for a new stream. */
  initialWindow: number;
  /** Bytes of data waiting on all streams. */
  waitingBytes = 0;
  /**
   * How many bytes may be in `out` before data has to wait: what the socket accepts at the moment. Negative if it
   * already holds too many.
   */
  room: number;
  /** Streams that may send, in the order of their turns. */
  readonly #ready = new Set<Stream<Meaning>>();
  /** Streams that wait for the connection's window. */
  readonly #held = new Set<Stream<Meaning>>();
  readonly #onDone: (stream: Stream<Meaning>) => void;

  /** `onDone` is called when everything on a stream has been sent, including its end. */
  constructor(onDone: (stream: Stream<Meaning>) => void) {
    this.out = new FrameWriter();
    this.window = DEFAULT_WINDOW;
    this.initialWindow = DEFAULT_WINDOW;
    this.room = MAX_WINDOW;
    this.#onDone = onDone;
  }

  /** Bytes that the socket has no space for. */
  get unreadBytes(): number {
    return this.out.length - this.room;
  }

  /** Whether a frame with this much data can be sent at once, without overtaking another stream. */
  canSendNow(stream: Stream<Meaning>, bytes: number): boolean {
    return (
      this.#ready.size === 0 &&
      stream.waiting === null &&
      bytes <= MAX_FRAME_BYTES &&
      bytes <= this.window &&
      bytes <= this.initialWindow + stream.credit &&
      this.out.length + bytes <= this.room
    );
  }

  add(stream: Stream<Meaning>, bytes: Uint8Array, now: number): void {
    if (stream.waiting === null) {
      stream.waiting = [];
      stream.movedAt = now;
    }
    stream.waiting.push(bytes);
    stream.waitingBytes += bytes.length;
    this.waitingBytes += bytes.length;
    this.#ready.add(stream);
  }

  /** Discards everything that waits on the stream. */
  drop(stream: Stream<Meaning>): void {
    this.waitingBytes -= stream.waitingBytes;
    stream.waitingBytes = 0;
    stream.waiting = null;
    stream.trailers = null;
    this.#ready.delete(stream);
    this.#held.delete(stream);
  }

  /** Called when the stream's own window is open again. */
  wake(stream: Stream<Meaning>): void {
    if (stream.waiting !== null && !this.#held.has(stream)) this.#ready.add(stream);
  }

  /** Called when the connection's window has grown. Returns false if it is larger than allowed. */
  widen(bytes: number): boolean {
    this.window += bytes;
    if (this.window > 0) {
      for (const stream of this.#held) this.#ready.add(stream);
      this.#held.clear();
    }
    return this.window <= MAX_WINDOW;
  }

  /** Writes what may be sent, until `room` is used up. Returns whether there was anything. */
  pump(now: number): boolean {
    const before = this.out.length;
    for (const stream of this.#ready) {
      if (this.out.length >= this.room) break;
      this.#ready.delete(stream);
      // A stream that has more to send is added again after the others, and this loop reaches it again.
      this.#turn(stream, now);
    }
    return this.out.length > before;
  }

  #turn(stream: Stream<Meaning>, now: number): void {
    const own = this.initialWindow + stream.credit;
    if (own <= 0) return;
    if (this.window <= 0) {
      this.#held.add(stream);
      return;
    }
    this.#sendFrame(stream, Math.min(stream.waitingBytes, MAX_FRAME_BYTES, this.window, own));
    stream.movedAt = now;
    if (stream.waitingBytes > 0) {
      this.#ready.add(stream);
      return;
    }
    stream.waiting = null;
    const { isEnding } = stream;
    stream.receiver?.onWritable();
    // The receiver may have closed the stream, written more to it, or ended it.
    if (!isEnding || stream.isClosed) return;
    if (stream.trailers !== null) this.out.headers(stream.id, stream.trailers, true);
    this.#onDone(stream);
  }

  #sendFrame(stream: Stream<Meaning>, length: number): void {
    const pieces = stream.waiting!;
    stream.credit -= length;
    stream.waitingBytes -= length;
    this.window -= length;
    this.waitingBytes -= length;
    const isLast = stream.isEnding && stream.trailers === null && stream.waitingBytes === 0;
    const frame = this.out.openData(stream.id, length, isLast);
    let used = 0;
    for (let at = 0; at < length;) {
      const piece = pieces[used]!;
      const part = piece.subarray(stream.sentOfFirst, stream.sentOfFirst + length - at);
      frame.set(part, at);
      at += part.length;
      stream.sentOfFirst += part.length;
      if (stream.sentOfFirst < piece.length) break;
      stream.sentOfFirst = 0;
      used += 1;
    }
    if (used > 0) pieces.splice(0, used);
  }
}

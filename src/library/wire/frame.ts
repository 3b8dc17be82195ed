// Frames of the stream between two replicas: checksum, length, payload. The checksum covers length and payload, and the
// length is checked against the limit before memory is allocated.
import { assert } from "../../base/assert.js";
import { ByteWriter, u32At } from "../../base/bytes.js";
import { crc32 } from "../../base/crc32.js";

/** The checksum and the length of the payload, four bytes each, little-endian. */
export const FRAME_HEADER_BYTES = 8;
/**
 * The largest payload after the handshake, which is more than any value in a log can need. Commands are limited to far
 * less, but logs of earlier releases contain longer ones, and a value that cannot be sent would block all later ones.
 */
export const MAX_FRAME_BYTES = 2 ** 31;
/** The largest payload before the handshake, so that a stranger can use no more memory than this. */
export const MAX_HELLO_FRAME_BYTES = 4096;

/**
 * The first byte of a payload. `hello` keeps its number and position in every version of the protocol. `inquiry` comes
 * in place of a hello, see `newcomer.ts`. So does `bulk`, which opens a connection for pieces of snapshots.
 */
export const FRAME_KINDS = {
  hello: 1,
  refusal: 2,
  welcome: 3,
  question: 4,
  take: 5,
  goodbye: 6,
  sighting: 7,
  message: 8,
  ping: 9,
  pong: 10,
  inquiry: 11,
  answer: 12,
  bulk: 13,
  /** A frame from the other side is arriving, but slowly. */
  progress: 14,
} as const;

export type FrameKind = (typeof FRAME_KINDS)[keyof typeof FRAME_KINDS];

/** Returns a writer for the body of a frame; `sealFrame` completes the frame. */
export function startFrame(kind: FrameKind, capacity = 512): ByteWriter {
  return restartFrame(new ByteWriter(capacity), kind);
}

/** The same with an existing writer, whose last frame is overwritten. */
export function restartFrame(writer: ByteWriter, kind: FrameKind): ByteWriter {
  writer.clear();
  writer.u32(0);
  writer.u32(0);
  writer.u8(kind);
  return writer;
}

/** Fills in length and checksum. The result is a view of the writer's buffer. */
export function sealFrame(writer: ByteWriter): Uint8Array {
  writer.patchU32(4, writer.length - FRAME_HEADER_BYTES);
  const frame = writer.finish();
  writer.patchU32(0, crc32(frame, 0, 4));
  return frame;
}

/**
 * `oversized`: the length is above the limit; `empty`: there is no kind byte; `checksum`: the bytes were changed on the
 * way.
 */
export type FrameFault = "oversized" | "empty" | "checksum";

/** An incomplete frame gets room for this many times the bytes that have arrived, so most need only one buffer. */
const GROWTH = 16;

/**
 * Splits a stream into payloads. A frame within one chunk is returned as a view of it. A frame that spans several
 * chunks is collected in a buffer that grows as bytes arrive, so a large length alone costs no memory, and each byte is
 * copied a constant number of times at most. After a fault, no more payloads are returned.
 */
export class FrameParser {
  /** The largest payload accepted, in bytes. */
  limit: number;
  fault: FrameFault | null = null;
  private chunk: Uint8Array;
  private at = 0;
  /** The start of an incomplete frame. Its first `gathered` bytes are filled. */
  #partial: Uint8Array;
  private gathered = 0;
  /** The length of the frame in `#partial`, including its header. Until that is known, the length of the header. */
  private wanted = 0;

  constructor(limit: number) {
    this.limit = limit;
    this.chunk = new Uint8Array(0);
    this.#partial = new Uint8Array(0);
  }

  /** Whether a part of the next frame has arrived. Only after `next` has returned null. */
  get isWithinFrame(): boolean {
    return this.gathered > 0;
  }

  /** Call this only after `next` has returned null. The chunk must not change while its payloads are in use. */
  push(chunk: Uint8Array): void {
    assert(
      this.fault !== null || this.at === this.chunk.length,
      "the previous chunk must be parsed before the next one is pushed",
    );
    this.chunk = chunk;
    this.at = 0;
  }

  /** The next payload, starting with its kind byte; null if more bytes are needed or there was a fault. */
  next(): Uint8Array | null {
    if (this.fault !== null) return null;
    if (this.gathered > 0) return this.#nextGathered();
    const available = this.chunk.length - this.at;
    if (available < FRAME_HEADER_BYTES) return this.#gather(FRAME_HEADER_BYTES);
    const wanted = this.#frameLength(this.chunk, this.at);
    if (wanted === 0) return null;
    if (available < wanted) return this.#gather(wanted);
    const frame = this.chunk.subarray(this.at, this.at + wanted);
    this.at += wanted;
    return this.#payload(frame);
  }

  #nextGathered(): Uint8Array | null {
    if (!this.#fill()) return null;
    if (this.wanted === FRAME_HEADER_BYTES) {
      const wanted = this.#frameLength(this.#partial, 0);
      if (wanted === 0) return null;
      this.wanted = wanted;
      if (!this.#fill()) return null;
    }
    const frame = this.#partial.subarray(0, this.wanted);
    this.#partial = new Uint8Array(0);
    this.gathered = 0;
    return this.#payload(frame);
  }

  #gather(wanted: number): null {
    this.wanted = wanted;
    this.#fill();
    return null;
  }

  /** Moves bytes from the chunk to `#partial`. Returns whether that has everything it needs. */
  #fill(): boolean {
    const count = Math.min(this.wanted - this.gathered, this.chunk.length - this.at);
    const end = this.gathered + count;
    if (end > this.#partial.length) {
      const grown = new Uint8Array(Math.min(this.wanted, end * GROWTH));
      grown.set(this.#partial.subarray(0, this.gathered));
      this.#partial = grown;
    }
    this.#partial.set(this.chunk.subarray(this.at, this.at + count), this.gathered);
    this.at += count;
    this.gathered = end;
    return end === this.wanted;
  }

  /** The length of the frame whose header is at `at`; 0 after setting `fault`. */
  #frameLength(bytes: Uint8Array, at: number): number {
    const length = u32At(bytes, at + 4);
    if (length > this.limit) this.fault = "oversized";
    else if (length === 0) this.fault = "empty";
    return this.fault === null ? FRAME_HEADER_BYTES + length : 0;
  }

  #payload(frame: Uint8Array): Uint8Array | null {
    if (crc32(frame, 0, 4) === u32At(frame, 0)) return frame.subarray(FRAME_HEADER_BYTES);
    this.fault = "checksum";
    return null;
  }
}

/** The payload of a frame that has arrived in one piece; null if it is damaged. */
export function payloadIn(frame: Uint8Array, limit: number): Uint8Array | null {
  const parser = new FrameParser(limit);
  parser.push(frame);
  return parser.next();
}

// Splits the bytes of a connection into frames, however they arrive. A frame that arrives in one piece is not copied.
import { ConnectionFault, ErrorCode, MAX_FRAME_BYTES } from "./codes.js";

const HEADER_BYTES = 9;
const NO_BYTES = new Uint8Array(0);

export class FrameReader {
  #chunk: Uint8Array;
  #at = 0;
  /** The beginning of an incomplete frame. Once the frame's header is here, the array is as long as the whole frame. */
  #partial: Uint8Array;
  #have = 0;
  /** The frame that `next` found. Its payload is `bytes` from `from` to `to`. */
  kind = 0;
  flags = 0;
  id = 0;
  bytes: Uint8Array;
  from = 0;
  to = 0;

  constructor() {
    this.#chunk = NO_BYTES;
    this.#partial = NO_BYTES;
    this.bytes = NO_BYTES;
  }

  /** A frame has begun but is not complete. */
  get isInside(): boolean {
    return this.#have > 0;
  }

  /** May only be called once `next` has returned false. */
  feed(chunk: Uint8Array, at: number): void {
    this.#chunk = chunk;
    this.#at = at;
  }

  /**
   * Finds the next frame. Returns false if none is complete. Throws `ConnectionFault` for a frame that is too large.
   */
  next(): boolean {
    if (this.#have > 0) return this.#complete();
    const chunk = this.#chunk;
    const at = this.#at;
    const left = chunk.length - at;
    if (left === 0) return false;
    const end = left < HEADER_BYTES ? HEADER_BYTES : HEADER_BYTES + lengthAt(chunk, at);
    if (left < end) {
      this.#partial = new Uint8Array(end);
      this.#keep(left);
      return false;
    }
    this.#at = at + end;
    this.#found(chunk, at, at + end);
    return true;
  }

  #complete(): boolean {
    if (this.#have < HEADER_BYTES) {
      this.#keep(HEADER_BYTES - this.#have);
      if (this.#have < HEADER_BYTES) return false;
    }
    const end = HEADER_BYTES + lengthAt(this.#partial, 0);
    if (this.#partial.length < end) {
      const header = this.#partial;
      this.#partial = new Uint8Array(end);
      this.#partial.set(header);
    }
    this.#keep(end - this.#have);
    if (this.#have < end) return false;
    const frame = this.#partial;
    this.#partial = NO_BYTES;
    this.#have = 0;
    this.#found(frame, 0, end);
    return true;
  }

  /** Moves up to `most` bytes from the chunk to the incomplete frame. */
  #keep(most: number): void {
    const part = this.#chunk.subarray(this.#at, this.#at + most);
    this.#partial.set(part, this.#have);
    this.#have += part.length;
    this.#at += part.length;
  }

  #found(bytes: Uint8Array, at: number, end: number): void {
    this.kind = bytes[at + 3]!;
    this.flags = bytes[at + 4]!;
    this.id = uint31At(bytes, at + 5);
    this.bytes = bytes;
    this.from = at + HEADER_BYTES;
    this.to = end;
  }
}

function lengthAt(bytes: Uint8Array, at: number): number {
  const length = (bytes[at]! << 16) | (bytes[at + 1]! << 8) | bytes[at + 2]!;
  if (length > MAX_FRAME_BYTES) throw new ConnectionFault(ErrorCode.frameSizeError, "a frame is too large");
  return length;
}

/** Ignores the first bit, which is reserved in ids and window sizes. */
export function uint31At(bytes: Uint8Array, at: number): number {
  return ((bytes[at]! & 0x7f) << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;
}

export function uint32At(bytes: Uint8Array, at: number): number {
  return uint31At(bytes, at) + (bytes[at]! >= 0x80 ? 2 ** 31 : 0);
}

// Encodes frames, and collects them until the connection takes them in one piece.
import { concatBytes } from "../../base/bytes.js";
import { Flag, FrameKind, MAX_FRAME_BYTES } from "./codes.js";

const HEADER_BYTES = 9;
/** Sets the size of the header table to 0 (RFC 7541, section 6.3). */
const NO_TABLE = Uint8Array.of(0x20);
const NO_BYTES = new Uint8Array(0);
/** Memory is allocated for several answers of the usual size at once, within these limits. */
const MIN_SLAB_BYTES = 512;
const MAX_SLAB_BYTES = 64 * 1024;
const TAKES_A_SLAB = 16;
/** Up to this length, a loop copies bytes faster than `set` does. */
const SHORT = 32;

export class FrameWriter {
  #slab: Uint8Array;
  /** Where the bytes that have not been taken yet begin and end. */
  #from = 0;
  #to = 0;
  #lastTaken = 0;
  /** The other end has made the header table smaller, so the next header block must say that it uses no table. */
  mustResetTable = false;

  constructor() {
    this.#slab = NO_BYTES;
  }

  /** Number of bytes that wait to be taken. */
  get length(): number {
    return this.#to - this.#from;
  }

  /** Returns everything written since the last call, or null if there is nothing. It stays unchanged until `reuse`. */
  take(): Uint8Array | null {
    if (this.#from === this.#to) return null;
    const bytes = this.#slab.subarray(this.#from, this.#to);
    this.#lastTaken = bytes.length;
    this.#from = this.#to;
    return bytes;
  }

  /** To be called when nobody needs what was taken any more. Its memory then holds the next frames. */
  reuse(): void {
    if (this.#from === 0) return;
    if (this.#from < this.#to) this.#slab.copyWithin(0, this.#from, this.#to);
    this.#to -= this.#from;
    this.#from = 0;
  }

  /** Releases the memory reserved for the next frames. */
  rest(): void {
    if (this.#from === this.#to) this.#slab = NO_BYTES;
    if (this.#slab === NO_BYTES) this.#from = this.#to = 0;
  }

  #reserve(more: number): number {
    const at = this.#to;
    if (at + more > this.#slab.length) return this.#grow(more);
    this.#to = at + more;
    return at;
  }

  #grow(more: number): number {
    const waiting = this.#to - this.#from;
    const usual = Math.max(MIN_SLAB_BYTES, Math.min(MAX_SLAB_BYTES, TAKES_A_SLAB * this.#lastTaken));
    const slab = new Uint8Array(Math.max(usual, 2 * (waiting + more)));
    slab.set(this.#slab.subarray(this.#from, this.#to));
    this.#slab = slab;
    this.#from = 0;
    this.#to = waiting + more;
    return waiting;
  }

  #copy(bytes: Uint8Array, at: number): void {
    const slab = this.#slab;
    if (bytes.length > SHORT) slab.set(bytes, at);
    else for (let i = 0; i < bytes.length; i += 1) slab[at + i] = bytes[i]!;
  }

  /** Writes the header of a frame. Returns where its payload begins. */
  #frame(kind: number, flags: number, id: number, length: number): number {
    const at = this.#reserve(HEADER_BYTES + length);
    const slab = this.#slab;
    slab[at] = length >>> 16;
    slab[at + 1] = length >>> 8;
    slab[at + 2] = length;
    slab[at + 3] = kind;
    slab[at + 4] = flags;
    this.#putUint32(at + 5, id);
    return at + HEADER_BYTES;
  }

  #putUint32(at: number, value: number): void {
    const slab = this.#slab;
    slab[at] = value >>> 24;
    slab[at + 1] = value >>> 16;
    slab[at + 2] = value >>> 8;
    slab[at + 3] = value;
  }

  raw(bytes: Uint8Array): void {
    this.#copy(bytes, this.#reserve(bytes.length));
  }

  frame(kind: number, flags: number, id: number, payload: Uint8Array): void {
    this.#copy(payload, this.#frame(kind, flags, id, payload.length));
  }

  /** Writes a header block, in as many frames as it needs. */
  headers(id: number, headerBlock: Uint8Array, isLast: boolean): void {
    const block = this.mustResetTable ? concatBytes([NO_TABLE, headerBlock]) : headerBlock;
    this.mustResetTable = false;
    const endStream = isLast ? Flag.endStream : 0;
    if (block.length <= MAX_FRAME_BYTES) {
      this.frame(FrameKind.headers, endStream | Flag.endHeaders, id, block);
      return;
    }
    this.frame(FrameKind.headers, endStream, id, block.subarray(0, MAX_FRAME_BYTES));
    for (let at = MAX_FRAME_BYTES; at < block.length; at += MAX_FRAME_BYTES) {
      const part = block.subarray(at, at + MAX_FRAME_BYTES);
      const flags = at + part.length === block.length ? Flag.endHeaders : 0;
      this.frame(FrameKind.continuation, flags, id, part);
    }
  }

  /** Writes one data frame whose content is in two pieces. */
  data(id: number, first: Uint8Array, second: Uint8Array, isLast: boolean): void {
    const flags = isLast ? Flag.endStream : 0;
    const at = this.#frame(FrameKind.data, flags, id, first.length + second.length);
    this.#copy(first, at);
    this.#copy(second, at + first.length);
  }

  /** Reserves space for a data frame with `length` bytes, which the caller fills in. */
  openData(id: number, length: number, isLast: boolean): Uint8Array {
    const at = this.#frame(FrameKind.data, isLast ? Flag.endStream : 0, id, length);
    return this.#slab.subarray(at, at + length);
  }

  /** Writes a WINDOW_UPDATE or RST_STREAM frame, whose payload is a single number. */
  number(kind: number, id: number, value: number): void {
    const at = this.#frame(kind, 0, id, 4);
    this.#putUint32(at, value);
  }

  goaway(lastId: number, code: number, text: string): void {
    const at = this.#frame(FrameKind.goaway, 0, 0, 8 + text.length);
    this.#putUint32(at, lastId);
    this.#putUint32(at + 4, code);
    for (let i = 0; i < text.length; i += 1) this.#slab[at + 8 + i] = text.charCodeAt(i);
  }

  settings(flags: number, pairs: readonly (readonly [setting: number, value: number])[]): void {
    let at = this.#frame(FrameKind.settings, flags, 0, 6 * pairs.length);
    for (const [setting, value] of pairs) {
      this.#slab[at] = setting >>> 8;
      this.#slab[at + 1] = setting;
      this.#putUint32(at + 2, value);
      at += 6;
    }
  }
}

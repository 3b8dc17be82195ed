// Reading and writing bytes without Node.js. A reader never throws. After the first invalid read, `failed` is true and
// all further reads return zero or nothing, so callers need to check only once, at the end.
import { assert } from "./assert.js";
import { latin1OfBytes } from "./latin1.js";

const EMPTY = new Uint8Array(0);
const TWO_32 = 2 ** 32;
/** Up to this length, a loop copies faster than a view is made. */
const SHORT_COPY = 64;

export function bytesEqual(a: Uint8Array, b: Uint8Array): boolean {
  if (a === b) return true;
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i += 1) if (a[i] !== b[i]) return false;
  return true;
}

/** Compares bytes in the order in which etcd sorts keys. A prefix comes before longer keys that start with it. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const shared = Math.min(a.length, b.length);
  for (let i = 0; i < shared; i += 1) {
    const difference = a[i]! - b[i]!;
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const part of parts) length += part.length;
  const all = new Uint8Array(length);
  let at = 0;
  for (const part of parts) {
    all.set(part, at);
    at += part.length;
  }
  return all;
}

/** Little-endian. No DataView, because creating one costs more than most callers spend on reading or writing. */
export function u32At(bytes: Uint8Array, at: number): number {
  return (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0;
}

export function setU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}

/** How many writers are kept for reuse, and the largest buffer that one of them may have. */
const SPARE = 8;
const SPARE_BYTES = 16 * 1024;
const spare: ByteWriter[] = [];
/** A long buffer that is this full is handed over instead of copied. */
const FULL_ENOUGH = 7 / 8;

/** A buffer that grows as needed. Numbers are little-endian. */
export class ByteWriter {
  #buffer: Uint8Array;
  length = 0;

  /**
   * Returns a writer for something short that is encoded often, where allocating a buffer would cost more than the
   * encoding. Call `take` at the end.
   */
  static forShort(): ByteWriter {
    return spare.pop() ?? new ByteWriter();
  }

  constructor(capacity = 256) {
    this.#buffer = new Uint8Array(capacity);
  }

  /**
   * Makes room for `more` bytes. Call it before writing many long values: growing in steps would allocate several times
   * their length, which the garbage collector answers with full collections.
   */
  reserve(more: number): void {
    const needed = this.length + more;
    if (needed <= this.#buffer.length) return;
    const grown = new Uint8Array(Math.max(needed, this.#buffer.length * 2));
    grown.set(this.#buffer.subarray(0, this.length));
    this.#buffer = grown;
  }

  u8(value: number): void {
    this.reserve(1);
    this.#buffer[this.length] = value;
    this.length += 1;
  }

  u16(value: number): void {
    this.reserve(2);
    this.#buffer[this.length] = value;
    this.#buffer[this.length + 1] = value >>> 8;
    this.length += 2;
  }

  u32(value: number): void {
    this.reserve(4);
    setU32(this.#buffer, this.length, value);
    this.length += 4;
  }

  /** Writes a safe integer, 0 or more, in eight bytes. */
  u53(value: number): void {
    assert(Number.isSafeInteger(value) && value >= 0, "u53 takes a safe integer from 0");
    this.u32(value % TWO_32);
    this.u32(Math.floor(value / TWO_32));
  }

  /** Writes a safe integer, 0 or more, in one to eight bytes with seven bits each. */
  varint(value: number): void {
    assert(Number.isSafeInteger(value) && value >= 0, "varint takes a safe integer from 0");
    this.reserve(8);
    let rest = value;
    while (rest >= 0x80) {
      this.#buffer[this.length] = (rest % 0x80) | 0x80;
      this.length += 1;
      rest = Math.floor(rest / 0x80);
    }
    this.#buffer[this.length] = rest;
    this.length += 1;
  }

  /** Writes the length, then the bytes. */
  bytes(value: Uint8Array): void {
    this.varint(value.length);
    this.raw(value);
  }

  /**
   * Keeps any string as it is, which UTF-8 would not: twice its length, and then a byte for each UTF-16 unit. If one
   * needs two bytes, all get two, and the first number is odd.
   */
  text(value: string): void {
    const start = this.length;
    this.varint(2 * value.length);
    this.reserve(value.length);
    const buffer = this.#buffer;
    const at = this.length;
    let bits = 0;
    for (let i = 0; i < value.length; i += 1) {
      const unit = value.charCodeAt(i);
      bits |= unit;
      buffer[at + i] = unit;
    }
    this.length += value.length;
    if (bits <= 0xff) return;
    this.length = start;
    this.varint(2 * value.length + 1);
    for (let i = 0; i < value.length; i += 1) this.u16(value.charCodeAt(i));
  }

  raw(value: Uint8Array): void {
    // Leave room for a few more numbers. Otherwise the buffer would be doubled for them, which is a lot after a long
    // value.
    this.reserve(value.length + 32);
    this.#buffer.set(value, this.length);
    this.length += value.length;
  }

  /** Overwrites four earlier bytes, for a length or checksum that is known only at the end. */
  patchU32(at: number, value: number): void {
    assert(at + 4 <= this.length, "patchU32 stays within what was written");
    setU32(this.#buffer, at, value);
  }

  /** Returns bytes that the caller may keep. Do not use the writer after that, because it may be reused. */
  take(): Uint8Array {
    const isShort = this.#buffer.length <= SPARE_BYTES;
    if (!isShort && this.length >= FULL_ENOUGH * this.#buffer.length) return this.finish();
    const written = this.#buffer.slice(0, this.length);
    this.length = 0;
    if (isShort && spare.length < SPARE) spare.push(this);
    return written;
  }

  /** Starts again in the same memory, which overwrites the result of `finish`. */
  clear(): void {
    this.length = 0;
  }

  /**
   * Returns the bytes written so far as a view. Do not use the writer after that until the view is no longer needed.
   */
  finish(): Uint8Array {
    return this.#buffer.subarray(0, this.length);
  }
}

export class ByteReader {
  readonly #bytes: Uint8Array;
  position: number;
  failed: boolean;

  constructor(bytes: Uint8Array, position = 0) {
    this.#bytes = bytes;
    this.position = position;
    this.failed = position > bytes.length;
  }

  get atEnd(): boolean {
    return this.position === this.#bytes.length;
  }

  get remaining(): number {
    return this.#bytes.length - this.position;
  }

  #take(count: number): number {
    const at = this.position;
    if (this.failed || count > this.#bytes.length - at) {
      this.failed = true;
      return -1;
    }
    this.position = at + count;
    return at;
  }

  skip(count: number): void {
    this.#take(count);
  }

  u8(): number {
    const at = this.#take(1);
    return at < 0 ? 0 : this.#bytes[at]!;
  }

  u16(): number {
    const at = this.#take(2);
    return at < 0 ? 0 : this.#bytes[at]! | (this.#bytes[at + 1]! << 8);
  }

  u32(): number {
    const at = this.#take(4);
    return at < 0 ? 0 : u32At(this.#bytes, at);
  }

  u53(): number {
    const low = this.u32();
    const high = this.u32();
    if (high >= 2 ** 21) this.failed = true;
    return this.failed ? 0 : high * TWO_32 + low;
  }

  varint(): number {
    const first = this.#bytes[this.position];
    if (first === undefined || first >= 0x80 || this.failed) return this.#longVarint();
    this.position += 1;
    return first;
  }

  #longVarint(): number {
    let value = 0;
    let scale = 1;
    for (let i = 0; i < 8; i += 1) {
      const byte = this.u8();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) {
        if (!Number.isSafeInteger(value)) this.failed = true;
        return this.failed ? 0 : value;
      }
      scale *= 0x80;
    }
    this.failed = true;
    return 0;
  }

  /** Reads a length, then returns that many bytes as a view. */
  bytes(): Uint8Array {
    return this.raw(this.varint());
  }

  /** Like `bytes`, but the result has memory of its own. */
  copiedBytes(): Uint8Array {
    const length = this.varint();
    if (length > SHORT_COPY) return new Uint8Array(this.raw(length));
    const at = this.#take(length);
    const copy = new Uint8Array(at < 0 ? 0 : length);
    for (let i = 0; i < copy.length; i += 1) copy[i] = this.#bytes[at + i]!;
    return copy;
  }

  text(): string {
    const head = this.varint();
    const isWide = head % 2 === 1;
    const length = isWide ? head - 1 : head / 2;
    const at = this.#take(length);
    if (at < 0) return "";
    if (!isWide) return latin1OfBytes(this.#bytes, at, at + length);
    const units: string[] = [];
    for (let i = at; i < at + length; i += 2)
      units.push(String.fromCharCode(this.#bytes[i]! | (this.#bytes[i + 1]! << 8)));
    return units.join("");
  }

  raw(length: number): Uint8Array {
    const at = this.#take(length);
    return at < 0 ? EMPTY : this.#bytes.subarray(at, at + length);
  }
}

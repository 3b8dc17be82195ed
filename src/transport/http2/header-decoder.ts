// Decodes header blocks into header fields (HPACK, RFC 7541). Every block of a connection must be decoded here, in
// order, because each can change the table that later ones refer to. If a list is too large, the rest of its fields is
// dropped, but decoding continues.
import { latin1OfBytes } from "../../base/latin1.js";
import { ConnectionFault, ErrorCode } from "./codes.js";
import { decodeHuffman } from "./huffman.js";
import { STATIC_COUNT, STATIC_NAMES, STATIC_VALUES } from "./static-table.js";

const TABLE_BYTES = 4096;
/** What an entry counts in addition to its text. */
const ENTRY_BYTES = 32;
/** Size of the ring of entries: a power of two, and the most entries that a table can have. */
const RING = TABLE_BYTES / ENTRY_BYTES;
/** Longer numbers are rejected, because no valid length or index needs them. */
const MAX_SHIFT = 21;
/** Longer than methods' paths and user agents. */
const LONG_TEXT = 48;

const malformed = (what: string): ConnectionFault => new ConnectionFault(ErrorCode.compressionError, what);

export class HeaderDecoder {
  readonly #maxListBytes: number;
  readonly #names: string[];
  readonly #values: string[];
  #newest = 0;
  #count = 0;
  #size = 0;
  #maxSize: number;
  /** The decoder's position in the block. */
  #at = 0;
  /** Usually a token, which clients that do not use the table send with every call. */
  #lastLong = "";
  /** Name, value, name, value, ... of the last decoded block. The array is reused for the next one. */
  readonly fields: string[] = [];
  /** The list was larger than allowed, so `fields` is incomplete. */
  isTooLarge = false;
  /** Number of changes to the table. While it stays the same, equal blocks mean equal fields. */
  changes = 0;

  constructor(maxListBytes: number) {
    this.#maxListBytes = maxListBytes;
    this.#names = new Array<string>(RING).fill("");
    this.#values = new Array<string>(RING).fill("");
    this.#maxSize = TABLE_BYTES;
  }

  /** Throws `ConnectionFault`. After a block that cannot be decoded, no other block can be decoded either. */
  decode(bytes: Uint8Array, from: number, to: number): void {
    const { fields } = this;
    fields.length = 0;
    this.isTooLarge = false;
    this.#at = from;
    let listBytes = 0;
    let isFirst = true;
    while (this.#at < to) {
      const first = bytes[this.#at]!;
      if (first >= 0x20 && first < 0x40) {
        if (!isFirst) throw malformed("the size of the header table changes inside a header block");
        this.#resize(this.#integer(bytes, to, 0x1f));
        continue;
      }
      isFirst = false;
      let name: string;
      let value: string;
      if (first >= 0x80) {
        const index = this.#integer(bytes, to, 0x7f);
        name = this.#nameAt(index);
        value = index <= STATIC_COUNT ? STATIC_VALUES[index]! : this.#values[this.#slotOf(index)]!;
      } else {
        const isKept = first >= 0x40;
        const index = this.#integer(bytes, to, isKept ? 0x3f : 0x0f);
        name = index === 0 ? this.#text(bytes, to) : this.#nameAt(index);
        value = this.#text(bytes, to);
        if (isKept) this.#add(name, value);
      }
      listBytes += name.length + value.length + ENTRY_BYTES;
      if (listBytes > this.#maxListBytes) this.isTooLarge = true;
      else fields.push(name, value);
    }
  }

  #nameAt(index: number): string {
    if (index === 0) throw malformed("a header field refers to entry 0");
    return index <= STATIC_COUNT ? STATIC_NAMES[index]! : this.#names[this.#slotOf(index)]!;
  }

  #slotOf(index: number): number {
    const age = index - STATIC_COUNT - 1;
    if (age >= this.#count) throw malformed("a header field refers to an entry that does not exist");
    return (this.#newest - age) & (RING - 1);
  }

  #integer(bytes: Uint8Array, to: number, mask: number): number {
    let value = bytes[this.#at]! & mask;
    this.#at += 1;
    if (value < mask) return value;
    for (let shift = 0; ; shift += 7) {
      if (this.#at >= to || shift > MAX_SHIFT)
        throw malformed("a number in a header block is cut off or too large");
      const byte = bytes[this.#at]!;
      this.#at += 1;
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
  }

  #text(bytes: Uint8Array, to: number): string {
    if (this.#at >= to) throw malformed("a header block is cut off");
    const isHuffman = bytes[this.#at]! >= 0x80;
    const length = this.#integer(bytes, to, 0x7f);
    const from = this.#at;
    this.#at += length;
    if (this.#at > to) throw malformed("a header block is cut off");
    if (isHuffman) return decodeHuffman(bytes, from, this.#at);
    if (length < LONG_TEXT) return latin1OfBytes(bytes, from, this.#at);
    if (length !== this.#lastLong.length || !isAt(this.#lastLong, bytes, from))
      this.#lastLong = latin1OfBytes(bytes, from, this.#at);
    return this.#lastLong;
  }

  #add(name: string, value: string): void {
    const size = name.length + value.length + ENTRY_BYTES;
    this.changes += 1;
    this.#evictFor(size);
    if (size > this.#maxSize) return;
    this.#newest = (this.#newest + 1) & (RING - 1);
    this.#names[this.#newest] = name;
    this.#values[this.#newest] = value;
    this.#count += 1;
    this.#size += size;
  }

  #resize(maxSize: number): void {
    if (maxSize > TABLE_BYTES) throw malformed("the header table is made larger than allowed");
    this.changes += 1;
    this.#maxSize = maxSize;
    this.#evictFor(0);
  }

  #evictFor(size: number): void {
    while (this.#count > 0 && this.#size + size > this.#maxSize) {
      const oldest = (this.#newest - this.#count + 1) & (RING - 1);
      this.#size -= this.#names[oldest]!.length + this.#values[oldest]!.length + ENTRY_BYTES;
      this.#names[oldest] = "";
      this.#values[oldest] = "";
      this.#count -= 1;
    }
  }
}

function isAt(text: string, bytes: Uint8Array, from: number): boolean {
  for (let i = 0; i < text.length; i += 1) if (text.charCodeAt(i) !== bytes[from + i]) return false;
  return true;
}

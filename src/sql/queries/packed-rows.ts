// The rows of a large result as bytes. As JavaScript values they would take ten times the memory, be copied between
// threads, and stay until a garbage collection. Each value is a tag and its content, and lies within one chunk.

import { assert } from "../../base/assert.js";
import type { StoredValue } from "./stored-value.js";

/** A text that has not been decoded. */
export interface Utf8Text {
  readonly utf8: Uint8Array;
}

/** Its bytes are a view of memory that belongs to somebody else. */
export type LentValue = StoredValue | Utf8Text;

/** Shrinking one returns its memory to the system at once. */
export interface Chunk extends ArrayBuffer {
  resize(bytes: number): void;
}

const Resizable = ArrayBuffer as unknown as new (bytes: number, options: { maxByteLength: number }) => Chunk;
const Tag = { end: 0, null: 1, integer: 2, float: 3, text: 4, blob: 5 } as const;
const NUMBER_BYTES = 9;
const HEAD_BYTES = 5;
const CHUNK_BYTES = 128 << 10;
const PAGE_BYTES = 4096;
/** Room for the short values beside a long one. */
const SPARE_BYTES = 256;
/** Longer texts are decoded by their reader, who can do that in parts. */
const SHORT_BYTES = 1024;

/** Null unless the value has bytes. */
export function contentOf(value: LentValue): Uint8Array | null {
  if (value === null || typeof value !== "object") return null;
  return "utf8" in value ? value.utf8 : value;
}

export class RowPacker {
  readonly chunks: Chunk[] = [];
  readonly #beforeAllocating: (bytes: number) => void;
  #bytes = new Uint8Array(0);
  #view = new DataView(this.#bytes.buffer);
  #at = 0;
  #allocatedBytes = 0;

  constructor(beforeAllocating: (bytes: number) => void) {
    this.#beforeAllocating = beforeAllocating;
  }

  add(value: Exclude<LentValue, string>): void {
    const content = contentOf(value);
    if (content !== null) {
      const at = this.#begin(content === value ? Tag.blob : Tag.text, HEAD_BYTES + content.length);
      this.#view.setUint32(at + 1, content.length, true);
      this.#bytes.set(content, at + HEAD_BYTES);
    } else if (typeof value === "bigint") {
      const at = this.#begin(Tag.integer, NUMBER_BYTES);
      this.#view.setBigInt64(at + 1, value, true);
    } else if (typeof value === "number") {
      const at = this.#begin(Tag.float, NUMBER_BYTES);
      this.#view.setFloat64(at + 1, value, true);
    } else this.#begin(Tag.null, 1);
  }

  /** Chunks grow with the result, and fit a whole number of such values, so that little stays empty. */
  #chunkSizeFor(length: number): number {
    const count = Math.max(1, Math.floor(Math.min(CHUNK_BYTES, this.#allocatedBytes / 4) / length));
    return PAGE_BYTES * Math.ceil((count * length + SPARE_BYTES) / PAGE_BYTES);
  }

  /** Returns where the value begins in the last chunk. */
  #begin(tag: number, length: number): number {
    if (this.#at + length > this.#bytes.length) {
      const size = this.#chunkSizeFor(length);
      this.#beforeAllocating(size);
      this.#allocatedBytes += size;
      const chunk = new Resizable(size, { maxByteLength: size });
      this.chunks.push(chunk);
      this.#bytes = new Uint8Array(chunk);
      this.#view = new DataView(chunk);
      this.#at = 0;
    }
    this.#bytes[this.#at] = tag;
    this.#at += length;
    return this.#at - length;
  }
}

export function* unpack(chunks: readonly Chunk[], columns: number): Generator<LentValue[]> {
  let row: LentValue[] = [];
  for (const chunk of chunks) {
    assert(chunk.byteLength > 0, "rows are read before they are freed");
    const bytes = Buffer.from(chunk);
    const view = new DataView(chunk);
    for (let at = 0; at < bytes.length && bytes[at] !== Tag.end;) {
      const tag = bytes[at];
      if (tag === Tag.null) {
        row.push(null);
        at += 1;
      } else if (tag === Tag.integer || tag === Tag.float) {
        row.push(tag === Tag.float ? view.getFloat64(at + 1, true) : view.getBigInt64(at + 1, true));
        at += NUMBER_BYTES;
      } else {
        const length = view.getUint32(at + 1, true);
        at += HEAD_BYTES;
        if (tag === Tag.blob) row.push(new Uint8Array(chunk, at, length));
        else if (length > SHORT_BYTES) row.push({ utf8: new Uint8Array(chunk, at, length) });
        else row.push(bytes.toString("utf8", at, at + length));
        at += length;
      }
      if (row.length < columns) continue;
      yield row;
      row = [];
    }
  }
}

/** A value that outlives its chunk. */
export function copyOf(value: LentValue): StoredValue {
  if (value === null || typeof value !== "object") return value;
  if (!("utf8" in value)) return value.slice();
  return Buffer.from(value.utf8.buffer, value.utf8.byteOffset, value.utf8.length).toString();
}

export function freeChunks(chunks: readonly Chunk[] = []): void {
  for (const chunk of chunks) chunk.resize(0);
}

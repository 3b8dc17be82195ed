// Takes the rows of one statement, within the limit of its answer and the budget of all. The first ones become values,
// which is quicker for a small result, and the others are packed.

import { contentOf, freeChunks, RowPacker } from "../../sql/queries/packed-rows.js";
import { answerTooBig, bytesOf, type Result, VALUE_BYTES } from "../../sql/queries/results.js";
import { orError, orThrow, SqlError } from "../../sql/queries/sql-error.js";
import type { StoredValue } from "../../sql/queries/stored-value.js";
import type { MemoryAccount } from "./memory-budget.js";
import type { Prepared } from "./prepared.js";

/** Rows are packed from this length of the answer on. */
const UNPACKED_BYTES = 32 << 10;
/** They are also packed from the first row on that is longer than this. */
const UNPACKED_ROW_BYTES = 16 << 10;
/** A value that is not packed takes up to about this much, besides its content. */
const VALUE_MEMORY = 192;
/** Its content is in two threads, and in the message between them. */
const COPIES = 3;
/** A text with one of these takes two bytes for each character. */
const WIDE = /[\u0100-\uffff]/;
const SMALL_MEMORY = 32 << 10;
/** Up to this, rows in a draft go before all others, because a refusal may roll back their transaction. */
const WRITER_MEMORY = 4 << 20;

export type Collected = Pick<Result, "rows" | "packed" | "bytes" | "memoryBytes">;

export class RowCollector {
  readonly #prepared: Prepared;
  readonly #mostBytes: number;
  /** Without one, nothing is packed. */
  readonly #account: MemoryAccount | undefined;
  readonly #isInDraft: boolean;
  readonly #rows: StoredValue[][] = [];
  #packer: RowPacker | null = null;
  #bytes = 0;
  #heapBytes = 0;
  #memoryBytes = 0;

  constructor(prepared: Prepared, mostBytes: number, account: MemoryAccount | undefined, isInDraft: boolean) {
    this.#prepared = prepared;
    this.#mostBytes = mostBytes;
    this.#account = account;
    this.#isInDraft = isInDraft;
  }

  get collected(): Collected {
    return {
      rows: this.#rows,
      packed: this.#packer?.chunks,
      bytes: this.#bytes,
      memoryBytes: this.#memoryBytes,
    };
  }

  /** Takes the row at which the statement stands. Throws an `SqlError`. */
  add(): void {
    if (this.#packer === null && this.#addValues()) return;
    if (this.#account === undefined) throw answerTooBig();
    this.#packer ??= new RowPacker((bytes) => this.#take(bytes));
    for (let i = 0, count = this.#prepared.columns.length; i < count; i += 1) {
      const value = this.#prepared.lend(i);
      const content = contentOf(value);
      this.#count(VALUE_BYTES);
      if (content !== null) this.#count(content === value ? content.length : charactersIn(content));
      this.#packer.add(value);
    }
  }

  /** Call this if the statement fails. */
  discard(): void {
    freeChunks(this.#packer?.chunks);
    this.#account?.giveBack(this.#memoryBytes);
  }

  /** Returns false if the row is too long for that. */
  #addValues(): boolean {
    const leftBytes =
      this.#account === undefined
        ? this.#mostBytes - this.#bytes
        : Math.min(UNPACKED_ROW_BYTES, UNPACKED_BYTES - this.#bytes);
    if (leftBytes <= 0) return false;
    const found = orError(() => this.#prepared.row(leftBytes));
    if (found instanceof SqlError && found.code === "SQLITE_TOOBIG") return false;
    const row = orThrow(found);
    this.#count(bytesOf(row));
    for (const value of row) this.#heapBytes += VALUE_MEMORY + COPIES * contentBytesOf(value);
    const missing = this.#heapBytes - this.#memoryBytes;
    if (missing > 0) this.#take(1024 * Math.ceil(missing / 1024));
    this.#rows.push(row);
    return true;
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes > this.#mostBytes) throw answerTooBig();
  }

  #take(bytes: number): void {
    const total = this.#memoryBytes + bytes;
    const size = total <= SMALL_MEMORY ? "small" : "large";
    orThrow(this.#account?.take(bytes, this.#isInDraft && total <= WRITER_MEMORY ? "writer" : size));
    this.#memoryBytes += bytes;
  }
}

function contentBytesOf(value: StoredValue): number {
  if (typeof value === "string") return WIDE.test(value) ? 2 * value.length : value.length;
  return value instanceof Uint8Array ? value.length : 0;
}

function charactersIn(utf8: Uint8Array): number {
  let count = 0;
  for (let i = 0; i < utf8.length; i += 1) if (utf8[i]! >> 6 !== 0b10) count += 1;
  return count;
}

// Takes the rows of one statement, within the limit of its answer and the budget of all. The first ones become values,
// which is quicker for a small result, and the others are packed.
import type { StoredValue } from "../../sqlite/shared/native/connection.js";
import { contentOf, freeChunks, RowPacker } from "../../sqlite/shared/queries/packed-rows.js";
import { answerTooBig, bytesOf, type Result, VALUE_BYTES } from "../../sqlite/shared/queries/results.js";
import { orError, orThrow, SqlError } from "../../sqlite/shared/queries/sql-error.js";
import type { MemoryAccount } from "./memory-budget.js";
import type { Prepared } from "./prepared.js";

/** Rows are packed from this length of the answer on. */
const UNPACKED_BYTES = 32 << 10;
/** A value takes up to about so many times the memory that it counts for in an answer. */
const HEAP_FACTOR = 6;
const SMALL_MEMORY = 32 << 10;

export type Collected = Pick<Result, "rows" | "packed" | "bytes" | "memoryBytes">;

export class RowCollector {
  readonly #prepared: Prepared;
  readonly #mostBytes: number;
  /** Without one, nothing is packed. */
  readonly #account: MemoryAccount | undefined;
  readonly #rows: StoredValue[][] = [];
  #packer: RowPacker | null = null;
  #bytes = 0;
  #memoryBytes = 0;

  constructor(prepared: Prepared, mostBytes: number, account: MemoryAccount | undefined) {
    this.#prepared = prepared;
    this.#mostBytes = mostBytes;
    this.#account = account;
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
    const leftBytes = (this.#account === undefined ? this.#mostBytes : UNPACKED_BYTES) - this.#bytes;
    if (leftBytes <= 0) return false;
    const found = orError(() => this.#prepared.row(leftBytes));
    if (found instanceof SqlError && found.code === "SQLITE_TOOBIG") return false;
    const row = orThrow(found);
    this.#count(bytesOf(row));
    const missing = HEAP_FACTOR * this.#bytes - this.#memoryBytes;
    if (missing > 0) this.#take(1024 * Math.ceil(missing / 1024));
    this.#rows.push(row);
    return true;
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes > this.#mostBytes) throw answerTooBig();
  }

  #take(bytes: number): void {
    orThrow(this.#account?.take(bytes, this.#memoryBytes + bytes <= SMALL_MEMORY));
    this.#memoryBytes += bytes;
  }
}

function charactersIn(utf8: Uint8Array): number {
  let count = 0;
  for (let i = 0; i < utf8.length; i += 1) if (utf8[i]! >> 6 !== 0b10) count += 1;
  return count;
}

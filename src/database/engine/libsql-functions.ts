// The SQL functions `regexp` and `uuid`, which libSQL adds to SQLite's.
import type { Instance } from "./instance.js";
import { compileRegexp } from "./regexp.js";
import { type Pointer, TRANSIENT } from "./wasm.js";

const UUID_BYTES = 16;
const MOST_CACHED = 16;

export class LibsqlFunctions {
  readonly #instance: Instance;
  readonly #random: Pointer;
  readonly #compiled = new Map<string, RegExp>();
  /** A match cannot be interrupted, and the authorizer does not see one in a generated column. */
  readonly #isInPlace: boolean;

  constructor(instance: Instance, isInPlace: boolean) {
    this.#isInPlace = isInPlace;
    this.#instance = instance;
    this.#random = instance.allocate(UUID_BYTES);
  }

  regexp(context: Pointer, values: Pointer): void {
    const instance = this.#instance;
    const textOf = (index: number): string | null =>
      instance.textAt(instance.api.sqlite3_value_text(instance.wordAt(values + 4 * index)));
    const pattern = textOf(0);
    const text = textOf(1);
    if (pattern === null || text === null) return;
    const found = this.#match(pattern, text);
    if (found instanceof Error) this.#answer(instance.api.sqlite3_result_error, context, found.message);
    else instance.api.sqlite3_result_int64(context, BigInt(found));
  }

  /** Of version 4. */
  uuid(context: Pointer): void {
    const { api } = this.#instance;
    api.sqlite3_randomness(UUID_BYTES, this.#random);
    const bytes = Buffer.from(this.#instance.bytesAt(this.#random, UUID_BYTES));
    bytes[6] = 0x40 | (bytes[6]! & 0x0f);
    bytes[8] = 0x80 | (bytes[8]! & 0x3f);
    const text = bytes.toString("hex").replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
    this.#answer(api.sqlite3_result_text, context, text);
  }

  #match(pattern: string, text: string): boolean | Error {
    if (this.#isInPlace) return new Error("REGEXP needs a worker");
    try {
      if (this.#compiled.size > MOST_CACHED) this.#compiled.clear();
      if (!this.#compiled.has(pattern)) this.#compiled.set(pattern, compileRegexp(pattern));
      return this.#compiled.get(pattern)!.test(text);
    } catch (error) {
      if (error instanceof SyntaxError || error instanceof RangeError) return error;
      throw error;
    }
  }

  #answer(setResult: (...values: number[]) => number, context: Pointer, text: string): void {
    const stored = this.#instance.store(text);
    setResult(context, stored, Buffer.byteLength(text), TRANSIENT);
    this.#instance.api.free(stored);
  }
}

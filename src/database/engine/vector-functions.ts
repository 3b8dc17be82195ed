// The SQL functions for vectors, and the advice for those who ask for libSQL's approximate index.
import { orError, SqlError } from "../../sql/queries/sql-error.js";
import { Code, outOfMemory } from "./codes.js";
import { I32, type Instance } from "./instance.js";
import {
  badVector,
  cosineDistance,
  euclideanDistance,
  floatBytesOf,
  formatVector,
  parseVector,
  type Vector,
} from "./vectors.js";
import type { Vfs } from "./vfs.js";
import { type CApi, type Pointer, TRANSIENT } from "./wasm.js";

const VECTOR_FUNCTIONS = [
  "vector",
  "vector32",
  "vector_extract",
  "vector_distance_cos",
  "vector_distance_l2",
] as const;

/** By SQLite's codes. */
const TYPES = [null, "INTEGER", "FLOAT", "TEXT", "BLOB", "NULL"] as const;
const LENGTH_BYTES = 4;
const OF_INDEX =
  /^(?:(?:no such|unknown) function: libsql_vector_idx|no such table: (?:main\.)?vector_top_k)\b/i;

/** Where a vector is in SQLite's memory. A view would be detached if the next argument made that grow. */
interface Floats {
  readonly start: Pointer;
  readonly bytes: number;
}

/** `message` is that of any error of SQLite. */
export function needsVectorIndex(message: string): boolean {
  return OF_INDEX.test(message);
}

export function withVectorAdvice(message: string): string {
  return needsVectorIndex(message)
    ? `${message}. There is no approximate index for vectors: search without one, as in SELECT id FROM items ORDER BY vector_distance_cos(embedding, vector32(?)) LIMIT 10`
    : message;
}

export class VectorFunctions {
  readonly #instance: Instance;
  readonly #api: CApi;
  readonly #free: Pointer;
  readonly #callback: Pointer;
  readonly #names: readonly Pointer[];

  constructor(instance: Instance, vfs: Vfs) {
    this.#instance = instance;
    this.#api = instance.api;
    this.#free = instance.functionPointer([I32], [], instance.api.free);
    this.#callback = vfs.guarded(
      3,
      (context: Pointer, _count, values: Pointer) => this.#call(context, values),
      [],
    );
    this.#names = VECTOR_FUNCTIONS.map((name) => instance.store(name));
  }

  /** Returns SQLite's code. */
  addTo(db: Pointer, flags: number): number {
    for (const [index, name] of this.#names.entries()) {
      const parameters = VECTOR_FUNCTIONS[index]!.startsWith("vector_distance") ? 2 : 1;
      const code = this.#api.sqlite3_create_function(
        db,
        name,
        parameters,
        flags,
        index,
        this.#callback,
        0,
        0,
      );
      if (code !== Code.OK) return code;
    }
    return Code.OK;
  }

  #call(context: Pointer, values: Pointer): void {
    const error = orError(() => this.#compute(context, values));
    if (!(error instanceof SqlError)) return;
    if (error.rawCode === Code.NOMEM) this.#api.sqlite3_result_error_nomem(context);
    else this.#answer(this.#api.sqlite3_result_error, context, error.message);
  }

  #compute(context: Pointer, values: Pointer): void {
    const api = this.#api;
    const name = VECTOR_FUNCTIONS[api.sqlite3_user_data(context)]!;
    const first = this.#argument(context, values, 0);
    if (name === "vector" || name === "vector32") {
      // An empty blob has no address, and without one the result would be NULL.
      api.sqlite3_result_blob(context, first.start || values, first.bytes, TRANSIENT);
    } else if (name === "vector_extract") {
      this.#answer(api.sqlite3_result_text, context, formatVector(this.#viewOf(first)));
    } else {
      const second = this.#argument(context, values, 1);
      const distance = name === "vector_distance_cos" ? cosineDistance : euclideanDistance;
      api.sqlite3_result_double(context, distance(this.#viewOf(first), this.#viewOf(second)));
    }
  }

  #argument(context: Pointer, values: Pointer, index: number): Floats {
    const api = this.#api;
    const value = this.#instance.wordAt(values + 4 * index);
    const type = TYPES[api.sqlite3_value_type(value)];
    if (type === "TEXT") {
      const parsed = api.sqlite3_get_auxdata(context, index) || this.#parse(context, value, index);
      return { start: parsed + LENGTH_BYTES, bytes: this.#instance.wordAt(parsed) };
    }
    if (type !== "BLOB") throw badVector(`unexpected value type: got ${type}, expected TEXT or BLOB`);
    const length = api.sqlite3_value_bytes(value);
    if (length === 0) return { start: 0, bytes: 0 };
    const start = api.sqlite3_value_blob(value);
    if (start === 0) throw outOfMemory();
    return { start, bytes: floatBytesOf(length, this.#instance.bytes[start + length - 1]!) };
  }

  /** SQLite owns the result, a length and the floats, and keeps it for the next row if the argument is constant. */
  #parse(context: Pointer, value: Pointer, index: number): Pointer {
    const instance = this.#instance;
    const text = instance.textAt(this.#api.sqlite3_value_text(value));
    if (text === null) throw outOfMemory();
    const floats = parseVector(text);
    const parsed = instance.allocate(LENGTH_BYTES + floats.length);
    instance.setWords(parsed, [floats.length]);
    instance.bytes.set(floats, parsed + LENGTH_BYTES);
    this.#api.sqlite3_set_auxdata(context, index, parsed, this.#free);
    // SQLite frees it at once if it has no memory to note it.
    if (this.#api.sqlite3_get_auxdata(context, index) === 0) throw outOfMemory();
    return parsed;
  }

  #viewOf({ start, bytes }: Floats): Vector {
    return new DataView(this.#instance.view.buffer, start, bytes);
  }

  #answer(setResult: (...values: number[]) => number, context: Pointer, text: string): void {
    const stored = this.#instance.store(text);
    setResult(context, stored, Buffer.byteLength(text), TRANSIENT);
    this.#api.free(stored);
  }
}

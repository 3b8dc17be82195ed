// A compiled statement, and the conversion of its values between SQLite and JavaScript.

import type { Parameters } from "../../sql/queries/arguments.js";
import type { LentValue } from "../../sql/queries/packed-rows.js";
import { answerTooBig, type Column } from "../../sql/queries/results.js";
import type { StoredValue } from "../../sql/queries/stored-value.js";
import { Code, outOfMemory } from "./codes.js";
import type { Engine } from "./engine.js";
import type { Instance } from "./instance.js";
import { type CApi, type Pointer, TRANSIENT } from "./wasm.js";

export const Type = { integer: 1, float: 2, text: 3, blob: 4, null: 5 } as const;
const STATUS_REPREPARE = 5;

interface Owner {
  readonly engine: Engine;
  check(code: number): void;
}

export class Prepared {
  readonly #owner: Owner;
  readonly #instance: Instance;
  readonly #api: CApi;
  readonly #pointer: Pointer;
  #columns: { readonly compilations: number; readonly list: readonly Column[] } | undefined;
  readonly parameters: Parameters;
  readonly isExplain: boolean;
  /** Only a hint: some pragmas write all the same, and a write may be to a temporary table. */
  readonly isReadOnly: boolean;

  constructor(owner: Owner, pointer: Pointer) {
    const { instance } = owner.engine;
    const { api } = instance;
    this.#owner = owner;
    this.#instance = instance;
    this.#api = api;
    this.#pointer = pointer;
    const uses = Array.from({ length: api.sqlite3_bind_parameter_count(pointer) }, (_, i) => i);
    const names = uses.map((i) => instance.textAt(api.sqlite3_bind_parameter_name(pointer, i + 1)));
    this.parameters = { names, uses };
    this.isExplain = api.sqlite3_stmt_isexplain(pointer) !== 0;
    this.isReadOnly = this.isExplain || api.sqlite3_stmt_readonly(pointer) !== 0;
  }

  /** Grows when the first step finds that the schema has changed. */
  get compilations(): number {
    return this.#api.sqlite3_stmt_status(this.#pointer, STATUS_REPREPARE, 0);
  }

  get isRunning(): boolean {
    return this.#api.sqlite3_stmt_busy(this.#pointer) !== 0;
  }

  get columns(): readonly Column[] {
    const { compilations } = this;
    if (this.#columns?.compilations === compilations) return this.#columns.list;
    const list = Array.from({ length: this.#api.sqlite3_column_count(this.#pointer) }, (_, i) => ({
      name: this.#instance.textAt(this.#api.sqlite3_column_name(this.#pointer, i)) ?? "",
      type: this.#instance.textAt(this.#api.sqlite3_column_decltype(this.#pointer, i)),
    }));
    this.#columns = { compilations, list };
    return list;
  }

  /** Where a column of the result comes from. All are null for an expression. */
  originOf(index: number): Record<"column" | "table" | "database", string | null> {
    const nameOf = (what: "origin" | "table" | "database"): string | null =>
      this.#instance.textAt(this.#api[`sqlite3_column_${what}_name`](this.#pointer, index));
    return { column: nameOf("origin"), table: nameOf("table"), database: nameOf("database") };
  }

  /** The SQL with these values in the place of its parameters. */
  textWith(values: readonly StoredValue[]): string {
    this.bind(values);
    const content = this.#api.sqlite3_expanded_sql(this.#pointer);
    const text = this.#instance.textAt(content);
    this.#api.sqlite3_free(content);
    this.reset();
    if (text === null) throw outOfMemory();
    return text;
  }

  bind(values: readonly StoredValue[]): void {
    for (let i = 0; i < values.length; i += 1) this.#owner.check(this.#bindOne(i + 1, values[i]!));
  }

  #bindOne(index: number, value: StoredValue): number {
    const api = this.#api;
    if (value === null) return api.sqlite3_bind_null(this.#pointer, index);
    if (typeof value === "bigint") return api.sqlite3_bind_int64(this.#pointer, index, value);
    if (typeof value === "number") return api.sqlite3_bind_double(this.#pointer, index, value);
    const length = Buffer.byteLength(value);
    const content = this.#instance.store(value, length);
    const bind = typeof value === "string" ? api.sqlite3_bind_text : api.sqlite3_bind_blob;
    const code = bind(this.#pointer, index, content, length, TRANSIENT);
    api.free(content);
    return code;
  }

  /** Returns whether there is a row. */
  step(): boolean {
    const code = this.#api.sqlite3_step(this.#pointer);
    this.#owner.check(code);
    return code === Code.ROW;
  }

  /** Throws instead of copying more than `mostBytes` of texts and blobs. */
  row(mostBytes = Number.POSITIVE_INFINITY): StoredValue[] {
    const api = this.#api;
    const pointer = this.#pointer;
    const row: StoredValue[] = [];
    let leftBytes = mostBytes;
    for (let i = 0, count = api.sqlite3_column_count(pointer); i < count; i += 1) {
      const type = api.sqlite3_column_type(pointer, i);
      if (type === Type.null) row.push(null);
      else if (type === Type.integer) row.push(api.sqlite3_column_int64(pointer, i));
      else if (type === Type.float) row.push(api.sqlite3_column_double(pointer, i));
      else {
        const length = api.sqlite3_column_bytes(pointer, i);
        leftBytes -= length;
        if (leftBytes < 0) throw answerTooBig();
        row.push(this.#copy(type, api.sqlite3_column_blob(pointer, i), length));
      }
    }
    return row;
  }

  /** A copy of one value of the row. Without `isExact`, an integer is rounded to a number. */
  value(column: number, isExact: boolean): StoredValue {
    const api = this.#api;
    const type = api.sqlite3_column_type(this.#pointer, column);
    if (type === Type.null) return null;
    if (type === Type.integer && isExact) return api.sqlite3_column_int64(this.#pointer, column);
    if (type === Type.integer || type === Type.float) return api.sqlite3_column_double(this.#pointer, column);
    const length = api.sqlite3_column_bytes(this.#pointer, column);
    return this.#copy(type, api.sqlite3_column_blob(this.#pointer, column), length);
  }

  /** One value of the row. Its bytes are valid until the next call into SQLite. */
  lend(column: number): Exclude<LentValue, string> {
    const api = this.#api;
    const type = api.sqlite3_column_type(this.#pointer, column);
    if (type === Type.null) return null;
    if (type === Type.integer) return api.sqlite3_column_int64(this.#pointer, column);
    if (type === Type.float) return api.sqlite3_column_double(this.#pointer, column);
    const length = api.sqlite3_column_bytes(this.#pointer, column);
    const content = api.sqlite3_column_blob(this.#pointer, column);
    if (content === 0 && length > 0) throw outOfMemory();
    const bytes = this.#instance.bytesAt(content, length);
    return type === Type.text ? { utf8: bytes } : bytes;
  }

  #copy(type: number, content: Pointer, length: number): string | Uint8Array {
    if (content === 0 && length > 0) throw outOfMemory();
    if (type === Type.text) return this.#instance.bytes.toString("utf8", content, content + length);
    return this.#instance.bytesAt(content, length).slice();
  }

  reset(): void {
    // Its result repeats that of the last step.
    this.#api.sqlite3_reset(this.#pointer);
    this.#api.sqlite3_clear_bindings(this.#pointer);
  }

  finalize(): void {
    this.#api.sqlite3_finalize(this.#pointer);
  }
}

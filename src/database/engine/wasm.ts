// The types of what we use of WebAssembly, which TypeScript has only among those of browsers, and of SQLite's C API.

export type WasmModule = object;
/** An address in the memory of an instance. */
export type Pointer = number;

/** Tells SQLite to make its own copy of a value. */
export const TRANSIENT = -1;

export interface WasmMemory {
  readonly buffer: ArrayBuffer;
  grow(pages: number): number;
}

interface Wasm {
  readonly Module: {
    new (bytes: Uint8Array): WasmModule;
    imports(module: WasmModule): { module: string; name: string }[];
  };
  readonly Instance: new <Exports>(module: WasmModule, imports: object) => { readonly exports: Exports };
  readonly Memory: new (pages: { initial: number; maximum: number }) => WasmMemory;
}

export const wasm: Wasm = (globalThis as unknown as { WebAssembly: Wasm }).WebAssembly;

type WithNumbers =
  | `bind_${"blob" | "double" | "null" | "text" | "parameter_count" | "parameter_name"}`
  | `column_${"blob" | "bytes" | "count" | "decltype" | "double" | "name" | "type"}`
  | `stmt_${"busy" | "isexplain" | "readonly" | "status"}`
  | `vfs_${"find" | "register" | "unregister"}`
  | "_wasm_db_config_ip"
  | `column_${"database" | "origin" | "table"}_name`
  | `${"get" | "set"}_auxdata`
  | "aggregate_context"
  | "changes"
  | "clear_bindings"
  | "close_v2"
  | "context_db_handle"
  | "create_function"
  | "create_window_function"
  | "db_readonly"
  | "errmsg"
  | "expanded_sql"
  | "finalize"
  | "free"
  | "get_autocommit"
  | "initialize"
  | "interrupt"
  | "limit"
  | "open_v2"
  | "prepare_v3"
  | "progress_handler"
  | "randomness"
  | "reset"
  | `result_${"blob" | "double" | "error" | "error_code" | "error_nomem" | "null" | "text"}`
  | "set_authorizer"
  | "step"
  | "user_data"
  | `value_${"blob" | "bytes" | "double" | "text" | "type"}`;

/** See https://sqlite.org/c3ref/funclist.html. */
export interface CApi extends Record<`sqlite3_${WithNumbers}`, (...values: number[]) => number> {
  sqlite3_bind_int64(statement: Pointer, index: number, value: bigint): number;
  sqlite3_column_int64(statement: Pointer, index: number): bigint;
  sqlite3_value_int64(value: Pointer): bigint;
  sqlite3_result_int64(context: Pointer, value: bigint): void;
  sqlite3_changes64(db: Pointer): bigint;
  sqlite3_total_changes64(db: Pointer): bigint;
  sqlite3_last_insert_rowid(db: Pointer): bigint;
  sqlite3_set_last_insert_rowid(db: Pointer, rowid: bigint): void;
  malloc(bytes: number): Pointer;
  free(pointer: Pointer): void;
  __wasm_call_ctors(): void;
  _emscripten_stack_restore(top: Pointer): void;
  readonly __indirect_function_table: { grow(by: number): number; set(index: number, entry: unknown): void };
}

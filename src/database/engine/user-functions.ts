// SQL functions and aggregates that the program has defined. Rule: what they throw never unwinds through SQLite. It is
// kept, and fails the statement.
import type { StoredValue } from "../../sql/queries/stored-value.js";
import { Code, outOfMemory } from "./codes.js";
import type { Engine } from "./engine.js";
import type { Handle } from "./handle.js";
import { Type } from "./prepared.js";
import { type Pointer, TRANSIENT } from "./wasm.js";

const UTF8 = 0x1;
const DETERMINISTIC = 0x800;
/** Y5: no view or trigger can call it. */
const DIRECT_ONLY = 0x80000;

interface Signature {
  /** Its ASCII letters are in lower case. */
  readonly name: string;
  /** It is -1 for any number. */
  readonly parameters: number;
  readonly isDeterministic: boolean;
}

export interface Scalar extends Signature {
  call(values: StoredValue[]): StoredValue;
}

export interface Aggregate extends Signature {
  start(): unknown;
  step(total: unknown, values: StoredValue[]): unknown;
  /** With this, it is a window function too. */
  readonly inverse: Aggregate["step"] | null;
  result(total: unknown): StoredValue;
}

export type UserFunction = Scalar | Aggregate;

/** The functions of one connection. */
export interface FunctionSet {
  /** By the number that SQLite keeps with each. */
  readonly list: UserFunction[];
  /** What one of them has thrown during the running statement. No other is called afterwards. */
  failure: { readonly thrown: unknown } | null;
}

type Method = "call" | "step" | "inverse" | "value" | "final";

/** One for an engine, because function pointers are never freed. */
export class UserFunctions {
  readonly #engine: Engine;
  readonly #pointers: Readonly<Record<Method, Pointer>>;
  /** By connection. */
  readonly #sets = new Map<Pointer, FunctionSet>();
  /** By SQLite's aggregate context. */
  readonly #totals = new Map<Pointer, unknown>();

  constructor(engine: Engine) {
    this.#engine = engine;
    const pointerOf = (method: Method, parameters: number): Pointer =>
      engine.vfs.guarded(
        parameters,
        (context: Pointer, count = 0, values: Pointer = 0) => this.#invoke(method, context, count, values),
        [],
      );
    this.#pointers = {
      call: pointerOf("call", 3),
      step: pointerOf("step", 3),
      inverse: pointerOf("inverse", 3),
      value: pointerOf("value", 1),
      final: pointerOf("final", 1),
    };
  }

  /** Makes the function at `index` known to the connection. Throws an `SqlError`. */
  register(handle: Handle, set: FunctionSet, index: number): void {
    const { api, db } = handle;
    const { call, step, inverse, value, final } = this.#pointers;
    const defined = set.list[index]!;
    const flags = UTF8 | DIRECT_ONLY | (defined.isDeterministic ? DETERMINISTIC : 0);
    const name = this.#engine.instance.store(defined.name);
    const common = [db, name, defined.parameters, flags, index];
    this.#sets.set(db, set);
    let code: number;
    if ("call" in defined) code = api.sqlite3_create_function(...common, call, 0, 0);
    else if (defined.inverse === null) code = api.sqlite3_create_function(...common, 0, step, final);
    else code = api.sqlite3_create_window_function(...common, step, final, value, inverse, 0);
    api.free(name);
    handle.check(code);
  }

  /** Call this when the connection has been closed. */
  forget({ db }: Handle): void {
    this.#sets.delete(db);
  }

  #invoke(method: Method, context: Pointer, count: number, values: Pointer): void {
    const { instance } = this.#engine;
    const { api } = instance;
    const set = this.#sets.get(api.sqlite3_context_db_handle(context))!;
    const defined = set.list[api.sqlite3_user_data(context)]!;
    const key = "call" in defined ? 0 : api.sqlite3_aggregate_context(context, 1);
    try {
      if (set.failure !== null) throw set.failure.thrown;
      const given = Array.from({ length: count }, (_, i) => this.#valueAt(instance.wordAt(values + 4 * i)));
      if ("call" in defined) this.#setResult(context, defined.call(given));
      else {
        if (key === 0) throw outOfMemory();
        if (!this.#totals.has(key)) this.#totals.set(key, defined.start());
        const total = this.#totals.get(key);
        if (method === "step" || method === "inverse") this.#totals.set(key, defined[method]!(total, given));
        else this.#setResult(context, defined.result(total));
      }
    } catch (thrown) {
      set.failure ??= { thrown };
      api.sqlite3_result_error_code(context, Code.ERROR);
    }
    if (method === "final") this.#totals.delete(key);
  }

  #valueAt(value: Pointer): StoredValue {
    const { instance } = this.#engine;
    const { api } = instance;
    const type = api.sqlite3_value_type(value);
    if (type === Type.null) return null;
    if (type === Type.integer) return api.sqlite3_value_int64(value);
    if (type === Type.float) return api.sqlite3_value_double(value);
    const content = type === Type.text ? api.sqlite3_value_text(value) : api.sqlite3_value_blob(value);
    const length = api.sqlite3_value_bytes(value);
    if (content === 0 && length > 0) throw outOfMemory();
    if (type === Type.text) return instance.bytes.toString("utf8", content, content + length);
    return instance.bytesAt(content, length).slice();
  }

  #setResult(context: Pointer, value: StoredValue): void {
    const { instance } = this.#engine;
    const { api } = instance;
    if (value === null) api.sqlite3_result_null(context);
    else if (typeof value === "bigint") api.sqlite3_result_int64(context, value);
    else if (typeof value === "number") api.sqlite3_result_double(context, value);
    else {
      const length = Buffer.byteLength(value);
      const content = instance.store(value, length);
      (typeof value === "string" ? api.sqlite3_result_text : api.sqlite3_result_blob)(
        context,
        content,
        length,
        TRANSIENT,
      );
      api.free(content);
    }
  }
}

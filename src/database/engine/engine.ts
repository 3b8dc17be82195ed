// SQLite on our VFS, for one thread. Rule: after any exception but an `SqlError`, the engine is discarded, because that
// may have unwound SQLite's stack.
import { Code } from "./codes.js";
import { Instance } from "./instance.js";
import { LibsqlFunctions } from "./libsql-functions.js";
import { DEFAULT_SETTINGS, type EngineSettings } from "./settings.js";
import { VectorFunctions } from "./vector-functions.js";
import { type EngineHost, Vfs } from "./vfs.js";
import type { Pointer, WasmModule } from "./wasm.js";

/** The SQL functions that tell about earlier statements, which may have run on another connection. */
export const COUNTERS = ["changes", "total_changes", "last_insert_rowid"] as const;
export type Counter = (typeof COUNTERS)[number];

/** What SQLite asks its authorizer: https://sqlite.org/c3ref/c_alter_table.html. */
export interface Access {
  readonly action: number;
  readonly first: string | null;
  readonly second: string | null;
  readonly schema: string | null;
  /** Whether a trigger or a view asks. */
  readonly isIndirect: boolean;
}

/** What SQLite calls for one connection. */
export interface Hooks {
  authorize(access: Access): number;
  mustStop(): boolean;
  /** Null fails the statement. */
  counter(name: Counter): bigint | null;
}

export class Engine {
  readonly settings: EngineSettings;
  readonly instance: Instance;
  readonly vfs: Vfs;
  readonly vectors: VectorFunctions;
  /** By connection. */
  readonly hooks = new Map<Pointer, Hooks>();
  /** All connections share them, because function pointers are never freed. */
  readonly callbacks: Readonly<Record<keyof Hooks | keyof LibsqlFunctions, Pointer>>;
  /** Room for two results of a call. */
  readonly out: Pointer;
  readonly #names = new Map<string, Pointer>();

  constructor(module: WasmModule, host: EngineHost, settings = DEFAULT_SETTINGS, isInPlace = false) {
    const instance = new Instance(module);
    instance.api.sqlite3_initialize();
    this.settings = settings;
    this.instance = instance;
    this.vfs = new Vfs(instance, host);
    this.vectors = new VectorFunctions(instance, this.vfs);
    this.out = instance.allocate(8);
    const functions = new LibsqlFunctions(instance, isInPlace);
    this.callbacks = {
      regexp: this.vfs.guarded(
        3,
        (context: Pointer, _count, values: Pointer) => functions.regexp(context, values),
        [],
      ),
      uuid: this.vfs.guarded(3, (context: Pointer) => functions.uuid(context), []),
      authorize: this.vfs.guarded(
        6,
        (db: Pointer, action: number, first: Pointer, second: Pointer, schema: Pointer, via: Pointer) =>
          this.hooks.get(db)!.authorize({
            action,
            first: instance.textAt(first),
            second: instance.textAt(second),
            schema: instance.textAt(schema),
            isIndirect: via !== 0,
          }),
      ),
      mustStop: this.vfs.guarded(1, (db: Pointer) => this.hooks.get(db)!.mustStop()),
      counter: this.vfs.guarded(3, (context: Pointer) => this.#answerCounter(context), []),
    };
  }

  /** A constant text, which is never freed. */
  name(text: string): Pointer {
    if (!this.#names.has(text)) this.#names.set(text, this.instance.store(text));
    return this.#names.get(text)!;
  }

  #answerCounter(context: Pointer): void {
    const { api } = this.instance;
    const hooks = this.hooks.get(api.sqlite3_context_db_handle(context))!;
    const value = hooks.counter(COUNTERS[api.sqlite3_user_data(context)]!);
    if (value === null) api.sqlite3_result_error_code(context, Code.AUTH);
    else api.sqlite3_result_int64(context, value);
  }
}

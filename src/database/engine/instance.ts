// One instance of SQLite's binary, loaded without its makers' JavaScript, and access to its memory. All its system
// calls fail. Rule: never keep `bytes` or `view` across a call into SQLite, because growing the memory detaches them.

import { Code, outOfMemory, sqliteError } from "./codes.js";
import { LocalTime } from "./local-time.js";
import { type CApi, type Pointer, type WasmMemory, type WasmModule, wasm } from "./wasm.js";

const PAGE_BYTES = 1 << 16;
const INITIAL_BYTES = 8 << 20;
/** Below 2 GiB, so that no pointer is negative. */
const MOST_BYTES = 1 << 30;
const GROWTH_BYTES = 4 << 20;
/** The binary's own stack has 512 KiB, and overflows into its data unnoticed. Nested triggers can need 900 KiB. */
const STACK_BYTES = 16 << 20;
/** With the stack, which is hardly touched, a full cache and a sort. */
const USUAL_BYTES = 40 << 20;
const ENOSYS = 52;

export const I32 = 0x7f;
export const I64 = 0x7e;
export type Callback = (...values: never[]) => unknown;

export class Instance {
  readonly api: CApi;
  readonly #memory: WasmMemory;
  bytes: Buffer;
  view: DataView;
  readonly localTime: LocalTime = new LocalTime();
  /** If it is set, it is asked before the memory grows beyond its usual size. It never shrinks. */
  mayGrow: ((bytes: number) => boolean) | null = null;

  constructor(module: WasmModule) {
    this.#memory = reserveMemory();
    this.bytes = Buffer.from(this.#memory.buffer);
    this.view = new DataView(this.#memory.buffer);
    this.api = new wasm.Instance<CApi>(module, this.#importsOf(module)).exports;
    this.api.__wasm_call_ctors();
    const top = this.allocate(STACK_BYTES) + STACK_BYTES;
    this.api._emscripten_stack_restore(top - (top % 16));
  }

  #importsOf(module: WasmModule): object {
    const provided: Record<string, unknown> = {
      memory: this.#memory,
      emscripten_get_heap_max: () => MOST_BYTES,
      emscripten_resize_heap: (bytes: number) => this.#growTo(bytes >>> 0),
      environ_get: () => 0,
      environ_sizes_get: (count: Pointer, size: Pointer) => {
        this.setWords(count, [0]);
        this.setWords(size, [0]);
      },
      _localtime_js: (seconds: bigint, fields: Pointer) =>
        this.setWords(fields, this.localTime.fieldsOf(seconds)),
    };
    const imports: Record<string, Record<string, unknown>> = {};
    for (const { module: group, name } of wasm.Module.imports(module)) {
      const failure = name.startsWith("__syscall") ? -ENOSYS : ENOSYS;
      imports[group] = { ...imports[group], [name]: provided[name] ?? (() => failure) };
    }
    return imports;
  }

  #growTo(wanted: number): boolean {
    const pages = Math.ceil(Math.max(wanted - this.bytes.length, GROWTH_BYTES) / PAGE_BYTES);
    const beyond = pages * PAGE_BYTES - Math.max(0, USUAL_BYTES - this.bytes.length);
    if (beyond > 0 && this.mayGrow?.(beyond) === false) return false;
    try {
      this.#memory.grow(pages);
    } catch (error) {
      if (error instanceof RangeError) return false;
      throw error;
    }
    this.bytes = Buffer.from(this.#memory.buffer);
    this.view = new DataView(this.#memory.buffer);
    return true;
  }

  allocate(bytes: number): Pointer {
    const pointer = this.api.malloc(bytes);
    if (pointer === 0) throw outOfMemory();
    return pointer;
  }

  /** Copies `content` into new memory, with a NUL after its `length` bytes. */
  store(content: string | Uint8Array, length = Buffer.byteLength(content)): Pointer {
    const pointer = this.allocate(length + 1);
    if (typeof content === "string") this.bytes.write(content, pointer, length);
    else this.bytes.set(content, pointer);
    this.bytes[pointer + length] = 0;
    return pointer;
  }

  /** Makes a C struct whose fields have 32 bits, in the order of the properties. */
  storeStruct(fields: Readonly<Record<string, number>>): Pointer {
    const words = Object.values(fields);
    const pointer = this.allocate(4 * words.length);
    this.setWords(pointer, words);
    return pointer;
  }

  setWords(pointer: Pointer, words: readonly number[]): void {
    for (const [i, word] of words.entries()) this.view.setInt32(pointer + 4 * i, word, true);
  }

  wordAt(pointer: Pointer): number {
    return this.view.getInt32(pointer, true);
  }

  textAt(pointer: Pointer): string | null {
    return pointer === 0 ? null : this.bytes.toString("utf8", pointer, this.bytes.indexOf(0, pointer));
  }

  /** Not a copy. */
  bytesAt(pointer: Pointer, length: number): Uint8Array {
    return new Uint8Array(this.view.buffer, pointer, length);
  }

  /** Makes a C function pointer. A result of undefined becomes 0. */
  functionPointer(parameters: readonly number[], results: readonly number[], callback: Callback): Pointer {
    const adapter = new wasm.Instance<{ f: unknown }>(adapterFor(parameters, results), {
      f: { f: callback },
    });
    const table = this.api.__indirect_function_table;
    const index = table.grow(1);
    table.set(index, adapter.exports.f);
    return index;
  }
}

export const ADDRESS_SPACE_ADVICE =
  "Node.js takes about 10 GiB of address space for each thread that runs SQL: " +
  "raise that limit (ulimit -v, LimitAS), or start node with --disable-wasm-trap-handler";

function reserveMemory(): WasmMemory {
  try {
    return new wasm.Memory({ initial: INITIAL_BYTES / PAGE_BYTES, maximum: MOST_BYTES / PAGE_BYTES });
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw sqliteError(
      Code.NOMEM,
      `SQLite cannot reserve its memory (${error.message}). ${ADDRESS_SPACE_ADVICE}`,
    );
  }
}

/** A module that imports `f.f` and exports it as `f`, which gives a JavaScript function the type that C calls it by. */
function adapterFor(parameters: readonly number[], results: readonly number[]): WasmModule {
  const sized = (bytes: readonly number[]): number[] => [bytes.length, ...bytes];
  const sectionOfOne = (id: number, item: number[]): number[] => [id, ...sized([1, ...item])];
  const name = sized([...Buffer.from("f")]);
  const header = Buffer.from("\0asm\x01\0\0\0");
  const types = sectionOfOne(1, [0x60, ...sized(parameters), ...sized(results)]);
  const imports = sectionOfOne(2, [...name, ...name, 0, 0]);
  const exported = sectionOfOne(7, [...name, 0, 0]);
  return new wasm.Module(Uint8Array.of(...header, ...types, ...imports, ...exported));
}

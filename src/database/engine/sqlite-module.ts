// Compiles SQLite once for the process. Workers get the compiled module, and do not import this file.
import { SQLITE_BASE64 } from "./binary.js";
import { type WasmModule, wasm } from "./wasm.js";

let compiled: WasmModule | undefined;

export function sqliteModule(): WasmModule {
  compiled ??= new wasm.Module(Buffer.from(SQLITE_BASE64, "base64"));
  return compiled;
}

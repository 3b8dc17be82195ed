// Calls functions of Linux's C library, for the few things that Node.js does not offer.
import { getSystemErrorName } from "node:util";

/** Linux's value. */
export const O_CLOEXEC = 0o2_000_000;

type Value = number | bigint | Buffer;

/** Calls a function that returns an `int`. */
export interface CallC {
  /** If the result is negative, throws an error with the `code` of the system. */
  (name: string, ...values: Value[]): number;
  /** Does not block this thread. Resolves with the result, even a negative one. */
  inThread(name: string, ...values: Value[]): Promise<number>;
  /** For a pointer inside a structure. The buffer must stay referenced for as long as that is used. */
  addressOf(buffer: Buffer): bigint;
}

export function cString(text: string): Buffer {
  return Buffer.from(`${text}\0`);
}

/** Numbers are passed as `int`, and bigints as `size_t`. Rejects without Linux or the optional package ffi-rs. */
export async function openCLibrary(): Promise<CallC> {
  if (process.platform !== "linux") throw new Error("this works only on Linux");
  const { default: ffi } = await import("ffi-rs");
  const { I32, BigInt: I64, U8Array } = ffi.DataType;
  // Without a path, this opens the library that the process has already loaded.
  ffi.open({ library: "c", path: "" });
  const described = (funcName: string, paramsValue: Value[]) => {
    const paramsType = paramsValue.map((value) => {
      if (Buffer.isBuffer(value)) return U8Array;
      return typeof value === "bigint" ? I64 : I32;
    });
    return { library: "c", retType: I32, funcName, paramsType, paramsValue } as const;
  };
  const call = (name: string, ...values: Value[]): number => {
    const { value, errnoCode, errnoMessage } = ffi.load({ ...described(name, values), errno: true as const });
    if (value >= 0) return value;
    const code = errnoCode > 0 ? getSystemErrorName(-errnoCode) : "UNKNOWN";
    throw Object.assign(new Error(`${name}: ${errnoMessage}`), { code, syscall: name });
  };
  const inThread = (name: string, ...values: Value[]): Promise<number> =>
    ffi.load({ ...described(name, values), runInNewThread: true });
  // `memmove` returns its first argument.
  const addressOf = (buffer: Buffer): bigint =>
    ffi.load({ ...described("memmove", [buffer, buffer, 0n]), retType: I64 }) as bigint;
  return Object.assign(call, { inThread, addressOf });
}

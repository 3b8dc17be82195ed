// Calls functions of the C library, for the few things that Node.js does not offer.

/** Calls a function that returns an `int`. Throws if that is negative. */
export type CallC = (name: string, ...values: (number | bigint | Buffer)[]) => number;

/** Numbers are passed as `int`, and bigints as `size_t`. Rejects if the optional package ffi-rs is not installed. */
export async function openCLibrary(): Promise<CallC> {
  const { default: ffi } = await import("ffi-rs");
  const { I32, BigInt: I64, U8Array } = ffi.DataType;
  // Without a path, this opens the library that the process has already loaded.
  ffi.open({ library: "c", path: "" });
  return (funcName, ...paramsValue) => {
    const paramsType = paramsValue.map((value) => {
      if (Buffer.isBuffer(value)) return U8Array;
      return typeof value === "bigint" ? I64 : I32;
    });
    const c = { library: "c", retType: I32, errno: true } as const;
    const { value, errnoMessage } = ffi.load({ ...c, funcName, paramsType, paramsValue });
    if (value < 0) throw new Error(`${funcName}: ${errnoMessage}`);
    return value;
  };
}

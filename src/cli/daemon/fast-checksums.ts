// Computes long checksums with the processor's instructions for it, which the zlib of Node.js does not use.
import { createRequire } from "node:module";
import { useForLongInputs } from "../../base/crc32.js";

/** Rejects if the optional package @node-rs/crc32 is not installed. Resolves with its path, for other threads. */
export async function useFastChecksums(): Promise<string> {
  const { crc32 } = await import("@node-rs/crc32");
  useForLongInputs(crc32);
  return createRequire(import.meta.url).resolve("@node-rs/crc32");
}

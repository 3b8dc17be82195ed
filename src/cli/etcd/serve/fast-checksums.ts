// Computes long checksums with the processor's instructions for it, which the zlib of Node.js does not use.
import { useForLongInputs } from "../../../base/crc32.js";

/** Rejects if the optional package @node-rs/crc32 is not installed. */
export async function useFastChecksums(): Promise<void> {
  const { crc32 } = await import("@node-rs/crc32");
  useForLongInputs(crc32);
}

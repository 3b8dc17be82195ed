// Reads the extended attributes of local files, for which Node.js has no function.
import { codeOf } from "../../base/thrown.js";
import type { ExtendedAttributes } from "../../volume/copy/import-files.js";
import type { CallC } from "../daemon/c-library.js";

/** Linux's limit for a list of names, and for a value. */
const MAX_BYTES = 64 << 10;
const END = Buffer.of(0);

export function extendedAttributesWith(call: CallC): ExtendedAttributes {
  const buffer = Buffer.alloc(MAX_BYTES);
  return {
    namesOf(path) {
      try {
        const length = call("llistxattr", Buffer.concat([path, END]), buffer, BigInt(MAX_BYTES));
        return buffer.toString("utf8", 0, length).split("\0").slice(0, -1);
      } catch (error) {
        if (codeOf(error) === "ENOTSUP") return [];
        throw error;
      }
    },
    valueOf(path, name) {
      const length = call(
        "lgetxattr",
        Buffer.concat([path, END]),
        Buffer.from(`${name}\0`),
        buffer,
        BigInt(MAX_BYTES),
      );
      return Buffer.from(buffer.subarray(0, length));
    },
  };
}

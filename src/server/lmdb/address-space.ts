// The size of the store's memory map, which follows the data. lmdb doubles a full map and keeps the old one. Rule: it
// never needs a map that does not fit into the address space, because it would crash the process.
import { readFileSync } from "node:fs";
import { DataDirectoryError } from "../../library/for-products/errors.js";

const MIB = 2 ** 20;
/** Most stores never outgrow this, so their pages are not counted twice in the memory of the process. */
const USUAL_MAP_BYTES = 1024 * MIB;
/** A map has at least this much room beyond the data. */
const LEAST_ROOM_BYTES = 64 * MIB;
/** A quarter of the limit is left for the heap and for threads, but no more than this. */
const MOST_KEPT_BYTES = 4096 * MIB;
/** Enough for Node.js and its threads. */
const PROCESS_BYTES = 3072 * MIB;

export const RAISE_LIMIT = "raise the limit (ulimit -v, or LimitAS with systemd)";

/** How much address space further maps may take. Infinity without a limit. */
export function spareAddressSpace(): number {
  const limit = numberIn("/proc/self/limits", /^Max address space +(\d+)/m);
  if (limit === null) return Number.POSITIVE_INFINITY;
  const used = 1024 * (numberIn("/proc/self/status", /^VmSize:\s+(\d+)/m) ?? 0);
  return limit - Math.min(limit / 4, MOST_KEPT_BYTES) - used;
}

/** Null if the file has no such number, or `/proc` is not mounted. */
function numberIn(path: string, pattern: RegExp): number | null {
  try {
    const found = pattern.exec(readFileSync(path, "latin1"));
    return found === null ? null : Number(found[1]);
  } catch (error) {
    if (["ENOENT", "EACCES"].includes((error as NodeJS.ErrnoException).code ?? "")) return null;
    throw error;
  }
}

/** The first map for the store in `directory`. Throws `DataDirectoryError` if none fits. */
export function firstMapBytes(directory: string, fileBytes: number, spare: number): number {
  const least = fileBytes + LEAST_ROOM_BYTES;
  if (least > spare) {
    const enough = Math.ceil((PROCESS_BYTES + 6 * fileBytes) / 2 ** 30);
    throw new DataDirectoryError(
      `the address space of this process is too small for the store in ${directory}: ${RAISE_LIMIT} to ${enough} GiB`,
    );
  }
  const wanted = Math.max(least, 2 * fileBytes, Math.min(USUAL_MAP_BYTES, spare / 2));
  return Math.floor(Math.min(wanted, spare) / MIB) * MIB;
}

/** The address space that lmdb takes in addition to a map of `mapBytes` while the file grows to `end`. */
export function furtherMapBytes(mapBytes: number, end: number): number {
  let further = 0;
  for (let map = mapBytes; map <= end; map *= 2) further += 2 * map;
  return further;
}

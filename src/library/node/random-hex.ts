// Random bytes from the system, for disk ids, run numbers and seeds.
import { randomBytes } from "node:crypto";

/** Every commit and statement takes a few bytes, and asking the system costs as much for a few as for many. */
const POOL_BYTES = 1024;

let pool = Buffer.alloc(0);
let used = 0;

export function randomHex(bytes: number): string {
  const start = take(bytes);
  return pool.toString("hex", start, start + bytes);
}

export function fillRandom(bytes: Uint8Array): void {
  const start = take(bytes.length);
  for (let i = 0; i < bytes.length; i += 1) bytes[i] = pool[start + i]!;
}

/** Reserves unused bytes in `pool`, refilling it first if necessary, and returns their offset. */
function take(bytes: number): number {
  if (used + bytes > pool.length) {
    pool = randomBytes(Math.max(POOL_BYTES, bytes));
    used = 0;
  }
  used += bytes;
  return used - bytes;
}

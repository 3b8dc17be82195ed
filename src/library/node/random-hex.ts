// Random bytes from the system as hex digits, for disk ids, run numbers and seeds.
import { randomBytes } from "node:crypto";

/** Every commit takes a few bytes, and asking the system costs as much for a few as for many. */
const POOL_BYTES = 1024;

let pool = Buffer.alloc(0);
let used = 0;

export function randomHex(bytes: number): string {
  if (used + bytes > pool.length) {
    pool = randomBytes(Math.max(POOL_BYTES, bytes));
    used = 0;
  }
  used += bytes;
  return pool.toString("hex", used - bytes, used);
}

// Clocks that all processes of the machine share.
import type { CallC } from "../../daemon/c-library.js";

const CLOCK_BOOTTIME = 7;
const REUSE_MS = 50;

/** Unlike the clock of Node.js, it goes on while the machine is suspended (M21). */
export function machineNow(call: CallC): number {
  const time = Buffer.alloc(16);
  call("clock_gettime", CLOCK_BOOTTIME, time);
  return Number(time.readBigInt64LE(0)) * 1000 + Number(time.readBigInt64LE(8)) / 1e6;
}

/**
 * For how long the machine has been suspended since its start. A pause between the readings can only hide some.
 * Every answer to a client asks, and a call of C is slow. So a reading is reused for a moment, unless the time of day
 * has jumped, as it does after a suspension.
 */
export function suspensionOf(call: CallC): () => number {
  let longest = Number.NEGATIVE_INFINITY;
  let readAt = Number.NEGATIVE_INFINITY;
  return () => {
    const now = Date.now();
    if (now >= readAt && now < readAt + REUSE_MS) return longest;
    readAt = now;
    longest = Math.max(longest, machineNow(call) - Number(process.hrtime.bigint()) / 1e6);
    return longest;
  };
}

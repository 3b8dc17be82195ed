// Returns freed memory to the system. glibc does that by itself only at the end of each thread's heap, so a process
// would keep the most that its buffers, lmdb's writers and V8's compilers have ever used.
import { PerformanceObserver } from "node:perf_hooks";
import { type CallC, openCLibrary } from "../../daemon/c-library.js";

const INTERVAL_MS = 500;
/** Trimming takes a few milliseconds. If it takes longer, it is done less often, to use at most 1 % of the time. */
const PAUSE_FACTOR = 100;

/** Continues until the process ends. Rejects without ffi-rs, or if the C library is not glibc. */
export async function keepReturningFreedMemory(): Promise<void> {
  const call = await openCLibrary();
  let pauseMs = trim(call);
  let isDue = false;
  // Collections free the buffers, and they accompany all other work. An idle process has hardly any.
  new PerformanceObserver(() => {
    if (isDue) return;
    isDue = true;
    setTimeout(() => {
      isDue = false;
      pauseMs = trim(call);
    }, pauseMs).unref();
  }).observe({ entryTypes: ["gc"] });
}

/** Returns the least time until the next call. */
function trim(call: CallC): number {
  const since = performance.now();
  call("malloc_trim", 0n);
  return Math.max(INTERVAL_MS, PAUSE_FACTOR * (performance.now() - since));
}

// Returns freed memory to the system. glibc does that by itself only at the end of each thread's heap, so a process
// would keep the most that its buffers, lmdb's writers and V8's compilers have ever used.
import { type CallC, openCLibrary } from "./c-library.js";

const INTERVAL_MS = 500;
/** Trimming takes a few milliseconds. If it takes longer, it is done less often, to use at most 1 % of the time. */
const PAUSE_FACTOR = 100;

/** Continues until the process ends. Rejects without ffi-rs, or if the C library is not glibc. */
export async function keepReturningFreedMemory(): Promise<void> {
  trim(await openCLibrary());
}

function trim(call: CallC): void {
  const since = performance.now();
  call("malloc_trim", 0n);
  setTimeout(trim, Math.max(INTERVAL_MS, PAUSE_FACTOR * (performance.now() - since)), call).unref();
}

// Tunes V8 for a server: when it compiles, and the size of its heap. V8 prefers speed: under load its young generation
// grows beyond 100 MB, and the old one is collected only when it has several times as much garbage as live data. If the
// operator has set the size of the young generation, the whole heap is left to V8.
import { PerformanceObserver } from "node:perf_hooks";
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";

/** Approximate: two collections in quick succession may let it grow to twice as much. */
const MOST_YOUNG_BYTES = 16 << 20;
/** The old generation is collected when it has grown by this much. */
const OLD_GROWTH_PERCENT = 50;

/** Applies to the whole process from now on. */
export function keepHeapSmall(): void {
  const options = [...process.execArgv, process.env.NODE_OPTIONS ?? ""];
  if (options.some((option) => /semi[-_]space/.test(option))) return;
  setFlagsFromString(`--heap-growing-percent=${OLD_GROWTH_PERCENT}`);
  let mayGrow = true;
  const observer = new PerformanceObserver(() => {
    const fits = 2 * youngBytes() <= MOST_YOUNG_BYTES;
    if (fits === mayGrow) return;
    mayGrow = fits;
    // V8 reads the maximum size only when the process starts, but the growth factor every time.
    setFlagsFromString(`--semi-space-growth-factor=${fits ? 2 : 1}`);
  });
  observer.observe({ entryTypes: ["gc"] });
}

function youngBytes(): number {
  return getHeapSpaceStatistics().find((space) => space.space_name === "new_space")?.space_size ?? 0;
}

/** The major versions of V8 that are known to have these flags. Others might print an error. */
const VERSIONS = [13, 14];
const FLAGS = ["--invocation-count-for-maglev=100", "--minimum-invocations-after-ic-update=50"];

/**
 * Makes V8 optimize a server's functions sooner. By default it waits for hundreds of calls, and starts counting again
 * whenever a function takes a new path. A put runs through some 700 short functions, so a member that has just started,
 * or has just become the leader, would be slow for its first thousands of requests.
 */
export function compileEarly(): void {
  if (!VERSIONS.includes(Number.parseInt(process.versions.v8, 10))) return;
  for (const flag of FLAGS) setFlagsFromString(flag);
}

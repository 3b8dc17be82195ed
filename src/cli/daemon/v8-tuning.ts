// Tunes V8 for a server: when it compiles, and the size of its heap. V8 prefers speed: under load its young generation
// grows beyond 100 MB, and the old one is collected only when it has several times as much garbage as live data. If the
// operator has set the size of the young generation, the whole heap is left to V8.
import { totalmem } from "node:os";
import { PerformanceObserver } from "node:perf_hooks";
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** Approximate: two collections in quick succession may let it grow to twice as much. */
const MOST_YOUNG_BYTES = 16 << 20;
/** The old generation is collected when it has doubled, or has grown by as many steps as reach the next limit. */
const OLD_GROWTH_PERCENT = 100;
const STEP_PERCENT = 50;
/**
 * V8 counts new buffers as growth of the old generation, even those that the next small collection frees. With less
 * room, a few hundred requests of some kilobytes each would cause a full collection.
 */
const LEAST_GROWTH_BYTES = 64 << 20;
/** Under a memory limit it grows by at most this part of it, unless that would mean collecting all the time. */
const MOST_GROWTH_OF_LIMIT = 0.1;
const LEAST_PERCENT = 5;
/** Whether this major version of V8 is known to have the rarer flags in this file. Others might print an error. */
const HAS_FLAGS = [13, 14].includes(Number.parseInt(process.versions.v8, 10));

/** That of the process's control group in bytes, or 0. Node.js has several ways to say that there is none. */
export function memoryLimit(): number {
  const limit = process.constrainedMemory() ?? 0;
  return limit < totalmem() ? limit : 0;
}

/** Applies to the whole process from now on. `memoryLimit` is in bytes, and 0 if there is none. */
export function keepHeapSmall(memoryLimit = 0): void {
  const options = [...process.execArgv, process.env.NODE_OPTIONS ?? ""];
  if (options.some((option) => /semi[-_]space/.test(option))) return;
  // V8 otherwise collects the whole heap after every 64 MB of new buffers, however many keys it has to visit. Filling
  // a store then takes quadratic time.
  if (HAS_FLAGS) setFlagsFromString("--external-memory-accounted-in-global-limit");
  const flags = new Map<string, number>();
  const set = (flag: string, value: number): void => {
    if (flags.get(flag) !== value) setFlagsFromString(`--${flag}=${value}`);
    flags.set(flag, value);
  };
  const adjust = (): void => {
    const { young, old } = heapBytes();
    // V8 reads the maximum size only when the process starts, but the growth factor every time.
    set("semi-space-growth-factor", 2 * young <= MOST_YOUNG_BYTES ? 2 : 1);
    const counted = old + (HAS_FLAGS ? getHeapStatistics().external_memory : 0);
    const steps = Math.ceil(LEAST_GROWTH_BYTES / ((counted * STEP_PERCENT) / 100));
    const wanted = Math.max(OLD_GROWTH_PERCENT, steps * STEP_PERCENT);
    const allowed = memoryLimit === 0 ? wanted : (100 * MOST_GROWTH_OF_LIMIT * memoryLimit) / counted;
    const rounded = LEAST_PERCENT * Math.max(1, Math.floor(allowed / LEAST_PERCENT));
    set("heap-growing-percent", Math.min(wanted, rounded));
  };
  adjust();
  new PerformanceObserver(adjust).observe({ entryTypes: ["gc"] });
}

let collect: ((options?: object) => void) | undefined;

/** Collects the whole heap now, and returns its empty pages to the system. */
export function collectGarbage(): void {
  // The function appears only in contexts that are made after the flag is set.
  setFlagsFromString("--expose-gc");
  collect ??= runInNewContext("gc") as (options?: object) => void;
  // V8 keeps those pages otherwise.
  collect({ type: "major", flavor: "last-resort" });
}

/** The size of the young generation, and what is in use in the old one. */
function heapBytes(): { young: number; old: number } {
  const bytes = { young: 0, old: 0 };
  for (const space of getHeapSpaceStatistics()) {
    if (space.space_name === "new_space") bytes.young = space.space_size;
    else bytes.old += space.space_used_size;
  }
  return bytes;
}

const FLAGS = [
  "--invocation-count-for-maglev=100",
  "--minimum-invocations-after-ic-update=50",
  "--invocation-count-for-turbofan=30000",
];

/**
 * Makes V8's quick compiler start sooner. By default it waits for hundreds of calls, and starts counting again
 * whenever a function takes a new path. A put runs through some 700 short functions, so a member that has just started,
 * or has just become the leader, would be slow for its first thousands of requests. The second, costly compiler
 * starts later than by default: it would otherwise take an eighth of the CPU time of the first 20,000.
 */
export function compileEarly(): void {
  if (!HAS_FLAGS) return;
  for (const flag of FLAGS) setFlagsFromString(flag);
}

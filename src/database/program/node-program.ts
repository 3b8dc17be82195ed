// What the program's side of a database gets from Node.js.
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import { performance } from "../../runtime/timers.js";
import type { ClockReading } from "../border/calls.js";
import { MemoryBudget } from "../engine/memory-budget.js";

/** A bound function and a proxy have no name in their text. */
const BUILT_IN_NOW = /^function now\(\) \{\s*\[native code\]/;

let budget: MemoryBudget | undefined;
let realNow: unknown;

/** For all databases of this process. A small heap says that memory is short, also where no container does. */
export function processBudget(): MemoryBudget {
  const memory = Math.min(totalmem(), process.constrainedMemory?.() || totalmem());
  budget ??= new MemoryBudget(Math.min(memory / 6, getHeapStatistics().heap_size_limit / 4));
  return budget;
}

/** Each thread has a `Date` of its own, but SQL's 'now' must follow the one that a test has faked. */
export function readClock(): ClockReading {
  if (Date.now !== realNow && BUILT_IN_NOW.test(Function.prototype.toString.call(Date.now)))
    realNow = Date.now;
  return { now: performance.now(), fakedWallNow: Date.now === realNow ? null : Number(Date.now()) };
}

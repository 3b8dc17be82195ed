// What the program's side of a database gets from Node.js.

import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import { runInNewContext } from "node:vm";
import { performance } from "../../runtime/timers.js";
import type { ClockReading } from "../border/calls.js";
import { MemoryBudget } from "../engine/memory-budget.js";

/** A bound function and a proxy have no name in their text. */
const BUILT_IN_NOW = /^function now\(\) \{\s*\[native code\]/;

let budget: MemoryBudget | undefined;
let builtInNow: unknown;
let realNow: (() => number) | undefined;

/** For all databases of this process. A small heap says that memory is short, also where no container does. */
export function processBudget(): MemoryBudget {
  const memory = Math.min(totalmem(), process.constrainedMemory?.() || totalmem());
  budget ??= new MemoryBudget(Math.min(memory / 6, getHeapStatistics().heap_size_limit / 4));
  return budget;
}

/** Each thread has a `Date` of its own, but SQL's 'now' must follow the one that a test has faked. */
export function readClock(): ClockReading {
  return { now: performance.now(), fakedWallNow: fakedWallNow() };
}

function fakedWallNow(): number | null {
  if (Date.now !== builtInNow && BUILT_IN_NOW.test(Function.prototype.toString.call(Date.now)))
    builtInNow = Date.now;
  if (Date.now === builtInNow) return null;
  // Frameworks wrap the function without changing its result. A new context provides the original.
  realNow ??= runInNewContext("Date.now") as () => number;
  const before = realNow();
  const shown = Number(Date.now());
  return shown >= before && shown <= realNow() ? null : shown;
}

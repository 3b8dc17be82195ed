// A column's `$defaultFn` and `$onUpdateFn` run on every replica. They see the command's time and random numbers in
// `Date` and `Math.random`; one that gets them elsewhere is refused.
import { isDeepStrictEqual } from "node:util";
import { getTableName, type Table } from "drizzle-orm";
import { Random } from "../base/random.js";
import type { CommandContext } from "../library/for-products/machines.js";
import { getTableColumns } from "./internals.js";

/** Enough to catch a function that tosses a coin. */
const TRIALS = 32;
/** Longer than a tick of the clock. */
const PAUSE_MS = 2;

export function callWith({ now, random }: Omit<CommandContext, "version">, make: () => unknown): unknown {
  const own = { Date, random: Math.random };
  globalThis.Date = new Proxy(Date, {
    apply: () => new own.Date(now).toString(),
    construct: (target, parts, type) => Reflect.construct(target, parts.length > 0 ? parts : [now], type),
    get: (target, name) => (name === "now" ? () => now : Reflect.get(target, name)),
  });
  Math.random = random;
  try {
    return make();
  } finally {
    globalThis.Date = own.Date;
    Math.random = own.random;
  }
}

const checked = new WeakSet<() => unknown>();

/** Throws a `TypeError` if a function of this table gives different values for the same command. */
export function checkFunctions(table: Table): void {
  for (const [key, { defaultFn, onUpdateFn }] of Object.entries(getTableColumns(table))) {
    for (const make of [defaultFn, onUpdateFn]) {
      if (make === undefined || checked.has(make)) continue;
      if (!isRepeatable(make)) {
        throw new TypeError(
          `the ${make === defaultFn ? "$defaultFn" : "$onUpdateFn"} of ${getTableName(table)}.${key} would give each replica another value: ` +
            "remove it, and pass the value in the command's argument, or use .default(sql`(lower(hex(randomblob(16))))`) for a random id. " +
            "A function may call new Date(), Date.now() and Math.random(), as in () => Date.now()",
        );
      }
      checked.add(make);
    }
  }
}

function isRepeatable(make: () => unknown): boolean {
  const trial = () => {
    const generator = new Random(1);
    return callWith({ now: 1e12, random: () => generator.next() }, make);
  };
  const first = trial();
  // A function may have kept the real clock, as `$defaultFn(Date.now)` does.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, PAUSE_MS);
  return Array.from({ length: TRIALS }, trial).every((value) => isDeepStrictEqual(value, first));
}

// Detects the most common mistake in a state machine: an `apply` that returns a promise. Code after its first `await`
// would run at a different time on every replica.
import { isPlain } from "./plain.js";

const ADVICE = "replicas would run it at different times; do asynchronous work before or after `propose`";

/** Throws a `TypeError` for async functions, and for generator functions, which do nothing when they are called. */
export function checkSynchronous(name: string, method: unknown, advice = ADVICE): void {
  const kind = Object.prototype.toString.call(method);
  if (kind === "[object AsyncFunction]") {
    throw new TypeError(`${name} must not be an async function: ${advice}`);
  }
  if (/GeneratorFunction\]$/.test(kind)) {
    throw new TypeError(
      `${name} must not be a generator function, because calling it would not run it: remove the *`,
    );
  }
}

/** Whether `result` has a `then` method, like a promise. If it is a promise, its rejection is handled. */
export function isPromise(result: unknown): boolean {
  if ((typeof result !== "object" && typeof result !== "function") || result === null) return false;
  if (typeof (result as { then?: unknown }).then !== "function") return false;
  if (result instanceof Promise) result.catch(() => {});
  return true;
}

/** How many parts of a result are searched for promises. */
const LOOKED_AT = 1000;

/**
 * A result may contain promises, such as an array made by `map` with an async function, or `{ saved: save(command) }`.
 * Only one replica has a caller who can handle their rejections; on the others they would end the process.
 */
export function handleRejectionsIn(result: unknown): void {
  if (typeof result !== "object" || result === null) return;
  const parts: object[] = [result];
  let left = LOOKED_AT;
  // The array grows while it is iterated.
  for (const part of parts) {
    if (part instanceof Promise) part.catch(() => {});
    if (Array.isArray(part) ? part.length > left : !isPlain(part)) continue;
    for (const key in part) {
      if (left === 0) return;
      left -= 1;
      // Not `part[key]`, because that may be a getter that throws.
      const value = Object.getOwnPropertyDescriptor(part, key)?.value as unknown;
      if (typeof value === "object" && value !== null) parts.push(value);
    }
  }
}

export const APPLY_IS_ASYNC = `apply returned a promise: ${ADVICE}`;

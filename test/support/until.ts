// Waits for a condition, in real time.
import { setTimeout as sleep } from "node:timers/promises";

/**
 * Calls `probe` until it returns something other than false, null or undefined, and returns that. After the timeout,
 * the error has the source of `probe` and what `explain` returns.
 */
export async function until<T>(
  probe: () => T | Promise<T>,
  explain: () => string = () => "",
  { timeoutMs = 60_000, everyMs = 10 } = {},
): Promise<Exclude<T, false | null | undefined>> {
  for (const end = performance.now() + timeoutMs; ; await sleep(everyMs)) {
    const found = await probe();
    if (found !== false && found !== null && found !== undefined) return found as never;
    if (performance.now() > end) throw new Error(`waited ${timeoutMs / 1000} s for ${probe}\n${explain()}`);
  }
}

// Long work as a generator that yields whenever its budget is spent. Whoever runs it refills the budget between steps.
import type { Bounds } from "../state/bounds.js";
import type { KeyIndex } from "../state/key-index.js";
import type { Budget } from "./read-scheduler.js";

export type Steps<T> = Generator<undefined, T, undefined>;

/** In the unit of `Budget`: to read or write a record, and how many bytes of it cost one more. */
const RECORD_COST = 20;
const BYTES_PER_COST = 64;
/** Items that are sorted without a pause, and the cost of each. */
const SORTED_AT_ONCE = 32;
const SORTING_COST = 8;

export function costOfRecord(bytes: number): number {
  return RECORD_COST + Math.floor(bytes / BYTES_PER_COST);
}

/** Like `KeyIndex.visit`. The index may change between two steps. */
export function* visitInSteps(
  index: KeyIndex,
  { start, end }: Pick<Bounds, "start" | "end">,
  budget: Budget,
  visit: (key: string, id: number) => boolean,
): Steps<void> {
  for (let from = start; ;) {
    let isPaused = false;
    index.visit(from, end, (key, id) => {
      if (budget.left <= 0) {
        from = key;
        isPaused = true;
        return false;
      }
      budget.left -= 1;
      return visit(key, id);
    });
    if (!isPaused) return;
    yield;
  }
}

/** Returns the positions of `items` in the order of a stable sort. A merge sort. */
export function* orderOf<T>(
  items: readonly T[],
  compare: (a: T, b: T) => number,
  budget: Budget,
): Steps<Uint32Array> {
  const { length } = items;
  const byItem = (a: number, b: number): number => compare(items[a]!, items[b]!);
  let order = new Uint32Array(length);
  for (let start = 0; start < length; start += SORTED_AT_ONCE) {
    if (budget.left <= 0) yield;
    const run = Array.from({ length: Math.min(SORTED_AT_ONCE, length - start) }, (_, i) => start + i);
    order.set(run.sort(byItem), start);
    budget.left -= run.length * SORTING_COST;
  }
  for (let width = SORTED_AT_ONCE; width < length; width *= 2) {
    const merged = new Uint32Array(length);
    for (let start = 0; start < length; start += 2 * width) {
      const middle = Math.min(start + width, length);
      const end = Math.min(middle + width, length);
      for (let left = start, right = middle, to = start; to < end; to += 1) {
        if (budget.left <= 0) yield;
        budget.left -= 2;
        const isLeft = right === end || (left < middle && byItem(order[left]!, order[right]!) <= 0);
        merged[to] = order[isLeft ? left++ : right++]!;
      }
    }
    order = merged;
  }
  return order;
}

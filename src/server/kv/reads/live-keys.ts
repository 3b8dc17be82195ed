// Walks over and counts the keys that exist at a revision, using only the index. Both yield whenever the budget is
// spent, so the caller must keep that revision from being pruned.
import type { KeyIndex } from "../state/key-index.js";
import type { VisitEntry } from "../state/key-tree.js";
import type { Budget } from "./read-scheduler.js";
import { type Steps, visitInSteps } from "./steps.js";

/** The keys from `start` up to but not including `end` (null: no end), as they were at `revision`. */
export interface KeysAt {
  readonly start: string;
  readonly end: string | null;
  readonly revision: number;
}

/** Calls `take` in key order until it returns false. The index's `foundMain` and `foundSub` name the key's record. */
export function walkLive(index: KeyIndex, keys: KeysAt, budget: Budget, take: VisitEntry): Steps<void> {
  const { revision } = keys;
  return visitInSteps(index, keys, budget, (key, id) => !index.isLiveAt(id, revision) || take(key, id));
}

/** About as many lists can be read page by page at the same time without counting anything twice. */
const REMEMBERED = 64;
/** Of both keys together. A client may send keys of a megabyte. */
const MOST_REMEMBERED_BYTES = 16 << 10;

/** The latest counts, oldest first. What existed at a revision never changes. */
const counted = new WeakMap<KeyIndex, (KeysAt & { readonly count: number })[]>();

/**
 * The index knows the answer unless keys have come or gone since the revision. Otherwise the count is usually that of
 * an earlier page of the same list, minus the keys in between. That page need not be the previous one, because clients
 * spread their requests over the members.
 */
export function* countLive(index: KeyIndex, keys: KeysAt, budget: Budget): Steps<number> {
  const { start, end, revision } = keys;
  if (end !== null && start >= end) return 0;
  const known = counted.get(index) ?? [];
  counted.set(index, known);
  let count = index.count(start, end, revision);
  if (count === null) {
    const page = known.findLast((one) => one.revision === revision && one.end === end && one.start <= start);
    let walked = 0;
    yield* walkLive(index, page === undefined ? keys : { ...page, end: start }, budget, () => {
      walked += 1;
      return true;
    });
    count = page === undefined ? walked : page.count - walked;
  }
  if (start.length + (end?.length ?? 0) > MOST_REMEMBERED_BYTES) return count;
  if (known.push({ start, end, revision, count }) > REMEMBERED) known.shift();
  return count;
}

// Reads the whole logical state at one revision, in order: every key, and the history since the last compaction. The
// result depends neither on how many compacted records have been removed, nor on commands executed meanwhile. Rule: the
// result is complete, or an error is thrown, because reading a damaged store may skip intact records.

import { type RecordStore, SEAL_BYTES, StoreCorrupt } from "../records/record-store.js";
import { mixOf, NO_KEY } from "../state/key-index.js";
import type { MvccStore } from "../state/mvcc-store.js";
import { isTombstone, outlinesOf } from "../state/record.js";

/** Records read between two pauses: about 2 ms. A slice also ends once it has this many bytes. */
const SLICE_RECORDS = 400;
const SLICE_BYTES = 1 << 20;
/** Number of small records that may be read before the limits are checked again. */
const MOST_AT_ONCE = 16;
/**
 * Work on the index between two pauses, about 2 ms: a key with one change costs `CHANGES_A_KEY`, each further change 1.
 */
const SLICE_CHANGES = 64_000;
const CHANGES_A_KEY = 16;

/** What long reads use of the records. `yieldToLoop` rejects if the read must not continue after the pause. */
export type SlicedRecords = Pick<RecordStore, "visit" | "yieldToLoop">;

/**
 * Passes the state at `revision`, compacted at `compactRevision`, to `take` in slices, and yields the number of records
 * after each. The caller must keep both revisions from being pruned. Throws `StoreCorrupt`; if records are missing, it
 * does so after the last slice.
 */
export async function* frozenRecords(
  store: MvccStore,
  records: SlicedRecords,
  revision: number,
  compactRevision: number,
  take: (main: number, sub: number, body: Uint8Array) => void,
): AsyncGenerator<number> {
  let sum = 0;
  let taken = 0;
  const takeOne = (main: number, sub: number, body: Uint8Array) => {
    if (main > revision || !counts(store, main, sub, body, compactRevision)) return;
    // The index has the revision with each key of the record.
    const keys = isTombstone(body) ? outlinesOf(body, main, sub).length : 1;
    sum = (sum + Math.imul(mixOf(main, sub), keys)) >>> 0;
    taken += 1;
    take(main, sub, body);
  };
  const at = { main: 0, sub: 0 };
  while (at.main <= revision) {
    taken = 0;
    if (!readSlice(store, records, at, takeOne)) break;
    if (taken > 0) yield taken;
    await records.yieldToLoop();
  }
  if (sum !== (await indexedSum(store, records, revision, compactRevision))) {
    throw new StoreCorrupt("records are missing from the store");
  }
}

/** The same sum over revisions, but calculated from the index. */
async function indexedSum(
  store: MvccStore,
  records: SlicedRecords,
  revision: number,
  compactRevision: number,
): Promise<number> {
  const { index } = store;
  let sum = 0;
  let left = 0;
  /** The changes of the current key are done up to this revision. */
  let done = 0;
  // One function for all keys, instead of one for each.
  const add = (main: number, sub: number) => {
    if (main > revision) return false;
    sum = (sum + mixOf(main, sub)) >>> 0;
    done = main;
    left -= 1;
    return left > 0;
  };
  let next: string | null = "";
  while (next !== null) {
    const start: string = next;
    left = SLICE_CHANGES;
    next = null;
    index.visit(start, null, (key, id) => {
      // If the last slice stopped within the changes of `start`, this one continues there.
      if (key !== start) done = 0;
      left -= CHANGES_A_KEY - 1;
      index.forEachKept(id, compactRevision, done + 1, add);
      if (left <= 0) next = key;
      return left > 0;
    });
    await records.yieldToLoop();
  }
  return sum;
}

/**
 * Reads from the store below the overlay's first revision, and from the overlay above that. Advances `at`. Returns
 * whether there were any records.
 */
export function readSlice(
  store: MvccStore,
  records: SlicedRecords,
  at: { main: number; sub: number },
  take: (main: number, sub: number, body: Uint8Array) => void,
): boolean {
  const overlayFirst = store.overlay.first;
  let count = 0;
  let bytes = 0;
  const moveOn = (main: number, sub: number) => {
    at.main = main;
    at.sub = sub + 1;
    count += 1;
  };
  if (at.main < overlayFirst) {
    let left = 1;
    records.visit(at.main, at.sub, (main, sub, body) => {
      if (main >= overlayFirst) return false;
      moveOn(main, sub);
      bytes += body.length;
      take(main, sub, body);
      left -= 1;
      if (left > 0) return true;
      const average = bytes / count;
      left = Math.min(MOST_AT_ONCE, Math.max(1, Math.floor((SLICE_BYTES - bytes) / average)));
      return count < SLICE_RECORDS && bytes < SLICE_BYTES;
    });
    if (count > 0) return true;
  }
  for (const { main, sub, sealed } of store.overlay.scan(at.main, at.sub, SLICE_RECORDS)) {
    if (bytes >= SLICE_BYTES) break;
    moveOn(main, sub);
    bytes += sealed.length;
    take(main, sub, sealed.subarray(SEAL_BYTES));
  }
  return count > 0;
}

/**
 * Of the changes that a compaction covers, only a key's last one counts, and a tombstone only if it is at exactly the
 * compacted revision. If a tombstone has several keys, this holds for all of them or for none.
 */
function counts(
  store: MvccStore,
  main: number,
  sub: number,
  body: Uint8Array,
  compactRevision: number,
): boolean {
  if (main > compactRevision) return true;
  const { key, version } = outlinesOf(body, main, sub)[0]!;
  const id = store.index.find(key);
  if (id === NO_KEY || !store.index.lastChangeUpTo(id, compactRevision)) return false;
  if (store.index.foundMain !== main || store.index.foundSub !== sub) return false;
  return version > 0 || main === compactRevision;
}

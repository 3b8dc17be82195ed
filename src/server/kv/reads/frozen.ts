// Reads the whole logical state at one revision, in order: every key, and the history since the last compaction. The
// result depends neither on how many compacted records have been removed, nor on commands executed meanwhile. Rule: the
// result is complete, or an error is thrown, because reading a damaged store may skip intact records.

import { type RecordStore, SEAL_BYTES } from "../records/record-store.js";
import type { MvccStore } from "../state/mvcc-store.js";
import { KeptRevisions } from "./kept-revisions.js";

/** Number of small records that may be read before the limits are checked again. */
const MOST_AT_ONCE = 16;

/** What long reads use of the records. `yieldToLoop` rejects if the read must not continue after the pause. */
export type SlicedRecords = Pick<RecordStore, "visit" | "visitEntries" | "yieldToLoop">;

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
  const kept = await KeptRevisions.of(store, revision, compactRevision, () => records.yieldToLoop());
  let taken = 0;
  const takeOne = (main: number, sub: number, body: Uint8Array) => {
    if (!kept.has(main, sub)) return;
    kept.found(main, sub, body);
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
  kept.checkAllFound();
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
  const { sliceRecords, sliceBytes } = store.sizes;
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
      left = Math.min(MOST_AT_ONCE, sliceRecords, Math.max(1, Math.floor((sliceBytes - bytes) / average)));
      return count < sliceRecords && bytes < sliceBytes;
    });
    if (count > 0) return true;
  }
  for (const { main, sub, sealed } of store.overlay.scan(at.main, at.sub, sliceRecords)) {
    if (bytes >= sliceBytes) break;
    moveOn(main, sub);
    bytes += sealed.length;
    take(main, sub, sealed.subarray(SEAL_BYTES));
  }
  return count > 0;
}

// Counts the bytes of everything that can still be read: every key, and the history since the last compaction. The
// result depends neither on how many compacted records have been removed, nor on commands executed meanwhile.
import { CHANGE_BYTES } from "../state/cluster-limits.js";
import type { KvAnswer } from "../state/commands.js";
import { UNKNOWN_LENGTH } from "../state/key-index.js";
import type { MvccStore } from "../state/mvcc-store.js";
import type { SlicedRecords } from "./frozen.js";
import { costOfRecord } from "./steps.js";

/** In the unit of `Budget`: to count a key whose records are not read. */
const KEY_COST = 2;

/** The caller must keep the compacted revision from being pruned. Throws `StoreCorrupt`. */
export async function countLiveBytes(store: MvccStore, records: SlicedRecords): Promise<KvAnswer> {
  const { index, revision, compactRevision } = store;
  const { written } = store.limits;
  let bytes = 0;
  let left = 0;
  /** The current key, whose changes are counted up to the revision `done`. */
  let key = "";
  let id = 0;
  let done = 0;
  let isCut = false;

  /** The index knows the length of most newest values, so that few records are read. */
  const valueLength = (main: number, sub: number): number => {
    const isNewest = main === index.main(id) && sub === index.sub(id);
    if (isNewest && index.valueLength(id) !== UNKNOWN_LENGTH) return index.valueLength(id);
    const { length } = store.peek(main, sub).value;
    left -= costOfRecord(length);
    if (isNewest) index.setValueLength(id, length);
    return length;
  };
  const add = (main: number, mark: number): boolean => {
    // A slice ends between two revisions, never between two changes of the same revision.
    isCut = main <= revision && main > done && left <= 0;
    if (main > revision || isCut) return false;
    bytes += CHANGE_BYTES + key.length + ((mark & 1) === 1 ? 0 : valueLength(main, mark >>> 1));
    done = main;
    left -= 1;
    return true;
  };
  const visit = (visited: string, entry: number): boolean => {
    id = entry;
    if (visited !== key) {
      key = visited;
      done = compactRevision;
      left -= KEY_COST;
      // Of what is compacted, only the value that the key had then is kept. A delete at that very revision is kept
      // too, but does not count, since a full store could never get rid of it.
      if (index.isLiveAt(id, compactRevision))
        bytes += CHANGE_BYTES + key.length + valueLength(index.foundMain, index.foundSub);
    }
    isCut = false;
    index.forEachChange(id, done + 1, add);
    isCut ||= left <= 0;
    return !isCut;
  };

  do {
    await records.yieldToLoop();
    left = store.sizes.liveBytesBudget;
    isCut = false;
    index.visit(key, null, visit);
  } while (isCut);
  return { kind: "liveBytes", revision, count: { bytes, written, compactRevision } };
}

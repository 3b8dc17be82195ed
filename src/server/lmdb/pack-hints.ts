// Remembers which packs have which revisions, because lmdb finds a key that it is given in half the time of a search.
// Rule: these are only hints. Any of them may be missing or wrong, and the reader then searches.
import type { RevisionKey } from "../kv/records/record-store.js";

/** Hints are kept and dropped in groups of this many main revisions. */
const GROUP_REVISIONS = 64;
/** A row has the main and sub revision of a pack's place, and then those of its first record. */
const ROW = 4;

export class PackHints {
  /** The rows of each group, ordered by place. */
  readonly #groups = new Map<number, number[]>();
  /** The place that `find` found. */
  foundMain = 0;
  foundSub = 0;

  find(main: number, sub: number): boolean {
    const rows = this.#groups.get(groupOf(main));
    if (rows === undefined) return false;
    const at = firstFrom(rows, main, sub);
    if (at === rows.length || (rows[at + 2]! - main || rows[at + 3]! - sub) > 0) return false;
    this.foundMain = rows[at]!;
    this.foundSub = rows[at + 1]!;
    return true;
  }

  /** Adds the pack for the revisions near `main`, which must be that of one of its records. */
  add(main: number, first: RevisionKey, place: RevisionKey): void {
    const rows = this.#groups.get(groupOf(main)) ?? [];
    if (rows.length === 0) this.#groups.set(groupOf(main), rows);
    const at = firstFrom(rows, place.main, place.sub);
    const isKnown = rows[at] === place.main && rows[at + 1] === place.sub;
    rows.splice(at, isKnown ? ROW : 0, place.main, place.sub, first.main, first.sub);
  }

  /** Forgets the hints near `main`. It is called for every record that is removed, so none outlives its pack. */
  drop(main: number): void {
    this.#groups.delete(groupOf(main));
  }

  clear(): void {
    this.#groups.clear();
  }
}

function groupOf(main: number): number {
  return Math.floor(main / GROUP_REVISIONS);
}

/** Where the first row with a place from this revision on begins. */
function firstFrom(rows: readonly number[], main: number, sub: number): number {
  let low = 0;
  let high = rows.length / ROW;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((rows[ROW * middle]! - main || rows[ROW * middle + 1]! - sub) < 0) low = middle + 1;
    else high = middle;
  }
  return ROW * low;
}

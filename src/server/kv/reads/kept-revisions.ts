// The revisions of the records that make up the state at one revision, according to the index. A read of the whole
// state uses them to leave out compacted records that have not been removed yet, and to detect missing ones.
import { StoreCorrupt } from "../records/record-store.js";
import { mixOf } from "../state/key-index.js";
import type { MvccStore } from "../state/mvcc-store.js";
import { isTombstone, outlinesOf } from "../state/record.js";

/** A key with one change takes as long as this many further changes. */
const CHANGES_A_KEY = 16;
/** No record has this main revision. */
const FREE = 0;

export class KeptRevisions {
  readonly #revision: number;
  readonly #compactRevision: number;
  /**
   * A hash table of those that the compaction covers, at most one for each key. Asking the index about each record
   * would take ten times as long.
   */
  readonly #mains: Float64Array;
  readonly #subs: Uint32Array;
  /** Sum of `mixOf` over the changes whose records have not been found yet. */
  #missing = 0;

  private constructor(revision: number, compactRevision: number, keys: number) {
    this.#revision = revision;
    this.#compactRevision = compactRevision;
    const rows = compactRevision > 0 ? Math.ceil(1.5 * keys) + 1 : 0;
    this.#mains = new Float64Array(rows);
    this.#subs = new Uint32Array(rows);
  }

  /** Of the state at `revision`, compacted at `compactRevision`. The caller must keep both from being pruned. */
  static async of(
    { index, sizes }: Pick<MvccStore, "index" | "sizes">,
    revision: number,
    compactRevision: number,
    pause: () => Promise<void>,
  ): Promise<KeptRevisions> {
    const kept = new KeptRevisions(revision, compactRevision, index.size);
    let left = 0;
    /** The changes of the current key are done up to this revision. */
    let done = 0;
    // One function for all keys, instead of one for each.
    const add = (main: number, sub: number): boolean => {
      // A slice ends between two revisions, because a transaction may change a key twice.
      if (main > revision || (left <= 0 && main > done)) return false;
      kept.#add(main, sub);
      done = main;
      left -= 1;
      return true;
    };
    let next: string | null = "";
    while (next !== null) {
      const start: string = next;
      // The first key is free, so that even the shortest slice makes progress.
      left = sizes.keptChanges + CHANGES_A_KEY;
      next = null;
      index.visit(start, null, (key, id) => {
        // If the last slice stopped within the changes of `start`, this one continues there.
        if (key !== start) done = 0;
        left -= CHANGES_A_KEY - 1;
        index.forEachKept(id, compactRevision, done + 1, add);
        if (left <= 0) next = key;
        return left > 0;
      });
      await pause();
    }
    return kept;
  }

  #add(main: number, sub: number): void {
    this.#missing = (this.#missing + mixOf(main, sub)) | 0;
    if (main > this.#compactRevision) return;
    const row = this.#rowOf(main, sub);
    this.#mains[row] = main;
    this.#subs[row] = sub;
  }

  /** The row that has this revision, or else the free one where it belongs. */
  #rowOf(main: number, sub: number): number {
    const mains = this.#mains;
    let row = (mixOf(main, sub) >>> 1) % mains.length;
    while (mains[row] !== FREE && (mains[row] !== main || this.#subs[row] !== sub)) {
      row = row + 1 === mains.length ? 0 : row + 1;
    }
    return row;
  }

  has(main: number, sub: number): boolean {
    if (main === FREE || main > this.#revision) return false;
    return main > this.#compactRevision || this.#mains[this.#rowOf(main, sub)] !== FREE;
  }

  /** To be called once for each record that `has` accepts. */
  found(main: number, sub: number, body: Uint8Array): void {
    // The index has the revision with each key of the record.
    const keys = isTombstone(body) ? outlinesOf(body, main, sub).length : 1;
    this.#missing = (this.#missing - Math.imul(mixOf(main, sub), keys)) | 0;
  }

  /** Throws `StoreCorrupt`. */
  checkAllFound(): void {
    if (this.#missing !== 0) throw new StoreCorrupt("records are missing from the store");
  }
}

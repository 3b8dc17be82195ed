// Checks the store while it is in use: the head, the chunks of the index checkpoint and of the journals, and every
// record that the index knows. Damage to data that nobody reads could otherwise go unnoticed for years. Rule: every
// step is short, however large the store is.
import type { ScrubStep } from "../../../library/for-products/machines.js";
import { chunkName, headName, type RecordStore, recordName, StoreCorrupt } from "../records/record-store.js";
import type { MvccStore } from "../state/mvcc-store.js";
import type { Head } from "./head.js";

export class Scrub {
  readonly #records: RecordStore;
  readonly #store: MvccStore;
  /** The next chunk to check. The head and the chunks before it are done. */
  #chunk = 0;
  /** The next key to check, and the revision up to which its changes are done. */
  #key = "";
  #doneMain = 0;
  #doneSub = 0;
  /** That key's newest revision when its turn came. Later ones wait for the next pass, so that this one ends. */
  #lastMain = 0;
  /** How many of its changes up to there have not been counted as progress yet. */
  #left = 0;

  constructor(records: RecordStore, store: MvccStore) {
    this.#records = records;
    this.#store = store;
  }

  /** `head` is null while a commit may be replacing it. Its chunks are then checked in the next pass. */
  step(head: Head | null, isOver: () => boolean): ScrubStep {
    let checked = 0;
    if (this.#key === "" && this.#doneMain === 0 && head !== null) {
      const chunks = partsOf(head).reduce((sum, part) => sum + part.chunks, 0);
      if (this.#chunk === 0 && chunks > 0) this.#checkHead();
      while (this.#chunk < chunks) {
        this.#checkChunk(head);
        checked += 1;
        if (isOver()) return { checked, part: 0, isEnd: false };
      }
    }
    const { records, skipped, isEnd } = this.#checkKeys(isOver);
    if (isEnd) {
      this.#chunk = 0;
      this.#key = "";
      this.#doneMain = 0;
      this.#doneSub = 0;
    }
    const { changes } = this.#store.index;
    const part = changes === 0 ? 1 : Math.min(1, (records + skipped) / changes);
    return { checked: checked + records, part, isEnd };
  }

  #checkHead(): void {
    if (this.#records.head() === undefined) throw new StoreCorrupt(`${headName()} is missing`);
  }

  #checkChunk(head: Head): void {
    let number = this.#chunk;
    for (const { generation, chunks } of partsOf(head)) {
      if (number < chunks) {
        if (this.#records.chunk(generation, number) !== undefined) break;
        throw new StoreCorrupt(`${chunkName(generation, number)} is missing`);
      }
      number -= chunks;
    }
    this.#chunk += 1;
  }

  /**
   * Skips what a compaction released: it is removed bit by bit, and after a start the index has it again until the
   * compactor has visited every key.
   */
  #checkKeys(isOver: () => boolean): { records: number; skipped: number; isEnd: boolean } {
    const { index, compactRevision, sizes } = this.#store;
    const first = this.#key;
    let records = 0;
    let skipped = 0;
    let keys = 0;
    let isStopped = false;
    index.visit(first, null, (key, id) => {
      if (key !== this.#key) {
        this.#key = key;
        this.#doneMain = 0;
        this.#doneSub = 0;
        this.#lastMain = index.main(id);
        this.#left = index.changesAfter(id, 0);
      }
      const before = records;
      index.forEachKept(id, compactRevision, this.#doneMain, (main, sub) => {
        if (main === this.#doneMain && sub <= this.#doneSub) return true;
        if (main > this.#lastMain) return false;
        this.#checkRecord(main, sub);
        this.#doneMain = main;
        this.#doneSub = sub;
        this.#left -= 1;
        records += 1;
        isStopped = records >= sizes.scrubRecords || isOver();
        return !isStopped;
      });
      // Many keys in a row may have no records to check, so a step can end here too, but never at its first key: the
      // next step would start there again and make no progress.
      if (records === before && key !== first) isStopped = keys >= sizes.scrubRecords || isOver();
      if (isStopped) return false;
      keys += 1;
      skipped += this.#left;
      return true;
    });
    return { records, skipped, isEnd: !isStopped };
  }

  #checkRecord(main: number, sub: number): void {
    // Not committed yet, so it is not on disk.
    if (this.#store.overlay.read(main, sub) !== undefined) return;
    if (this.#records.read(main, sub) === undefined) {
      throw new StoreCorrupt(`${recordName(main, sub)} is missing`);
    }
  }
}

/** What consists of chunks, in the order in which they are checked. */
function partsOf({ checkpoint, leases, sessions, accounts }: Head): { generation: number; chunks: number }[] {
  return [checkpoint, leases.journal, sessions.journal, accounts];
}

// Records that have been applied but not yet committed to the record store, and their size in bytes. Reads look here
// first. A commit takes the records present at that moment as `committing`; they stay readable here until the store has
// them.
import { assert } from "../../../base/assert.js";
import { SEAL_BYTES, type StoredRecord } from "./record-store.js";

/** Bytes that a record costs in addition to its own, for its objects here and its place in the store's pages. */
const RECORD_OVERHEAD = 64;

/** Records of the main revisions from `first` up to `next`. Only a revision that was skipped has none. */
class Layer {
  readonly first: number;
  next: number;
  readonly records: StoredRecord[] = [];
  /** Index of the first record of each main revision that has any. */
  readonly starts: number[] = [];
  bytes = 0;

  constructor(first: number) {
    this.first = first;
    this.next = first;
  }

  /** Where `starts` has the first revision from `main` on. Its length or more if there is none. */
  #rowOf(main: number): number {
    const { starts, records } = this;
    if (this.next - this.first === starts.length) return Math.max(0, main - this.first);
    let low = 0;
    for (let high = starts.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (records[starts[middle]!]!.main < main) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  find(main: number, sub: number): StoredRecord | undefined {
    const start = main < this.first ? undefined : this.starts[this.#rowOf(main)];
    if (start === undefined) return undefined;
    const record = this.records[start + sub];
    return record?.main === main ? record : undefined;
  }

  collect(main: number, sub: number, limit: number, into: StoredRecord[]): void {
    const row = this.#rowOf(main);
    const start = this.starts[row];
    if (start === undefined) return;
    const end = this.starts[row + 1] ?? this.records.length;
    const from = this.records[start]!.main > main ? start : Math.min(start + sub, end);
    for (let i = from; i < this.records.length && into.length < limit; i += 1) into.push(this.records[i]!);
  }
}

export class Overlay {
  #active: Layer;
  #committing: Layer | null = null;

  /** `first` is the main revision of the next change. */
  constructor(first: number) {
    this.#active = new Layer(first);
  }

  get bytes(): number {
    return this.#active.bytes + (this.#committing?.bytes ?? 0);
  }

  /** The lowest main revision of the overlay. Everything below it is only in the store. */
  get first(): number {
    return (this.#committing ?? this.#active).first;
  }

  append(main: number, sub: number, sealed: Uint8Array): void {
    const layer = this.#active;
    const isNew = main === layer.next;
    assert(isNew ? sub === 0 : main === layer.next - 1, "revisions are consecutive");
    if (isNew) layer.starts.push(layer.records.length);
    layer.next = main + 1;
    layer.records.push({ main, sub, sealed });
    layer.bytes += sealed.length + RECORD_OVERHEAD;
  }

  /** The next change has this main revision, and those before it have no records. */
  skipTo(main: number): void {
    assert(main >= this.#active.next, "revisions never go back");
    this.#active.next = main;
  }

  /** The record's bytes without the seal, as a view; undefined if the overlay does not have the record. */
  read(main: number, sub: number): Uint8Array | undefined {
    const record = this.#active.find(main, sub) ?? this.#committing?.find(main, sub);
    return record?.sealed.subarray(SEAL_BYTES);
  }

  /** At most `limit` records from revision (`main`, `sub`) on, ascending. */
  scan(main: number, sub: number, limit: number): StoredRecord[] {
    const found: StoredRecord[] = [];
    this.#committing?.collect(main, sub, limit, found);
    this.#active.collect(main, sub, limit, found);
    return found;
  }

  /** Begins a commit and returns its records, which stay here until `committed`. */
  beginCommit(): readonly StoredRecord[] {
    assert(this.#committing === null, "only one commit at a time");
    this.#committing = this.#active;
    this.#active = new Layer(this.#committing.next);
    return this.#committing.records;
  }

  /** Called when the commit has failed: its records are uncommitted again. */
  notCommitted(): void {
    assert(this.#committing !== null, "a commit is in progress");
    const earlier = this.#committing;
    const later = this.#active;
    const before = earlier.records.length;
    for (const start of later.starts) earlier.starts.push(start + before);
    for (const record of later.records) earlier.records.push(record);
    earlier.next = later.next;
    earlier.bytes += later.bytes;
    this.#active = earlier;
    this.#committing = null;
  }

  committed(): void {
    this.#committing = null;
  }
}

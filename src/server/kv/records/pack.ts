// A pack: small records that follow each other, as one value of lmdb that fits into a page. It begins with a table that
// is sealed for the place of the last record. The records keep their own seals, so a read checks only the one it needs.
//
// seal (4), number of records (1), then for each record: how far its main revision is below that of the pack (4), its
// sub revision (4), and where it ends (2). Then the records. Numbers are little-endian.
import type { ByteBlocks } from "../../../base/byte-blocks.js";
import { setU32, u32At } from "../../../base/bytes.js";
import { STORE_SIZES } from "../sizes.js";
import {
  type RevisionKey,
  recordName,
  SEAL_BYTES,
  type StoredEntry,
  type StoredRecord,
  seal,
  unseal,
} from "./record-store.js";

/** A page of 4 KB without its header. lmdb copies a whole value to read it, so larger packs would slow down reads. */
const PACK_BYTES = 4_072;
const TABLE_AT = SEAL_BYTES + 1;
const ROW_BYTES = 10;
const MOST_DISTANCE = 2 ** 32 - 1;

/** Where the pack that begins with `records[from]` ends. It has at least that one, however large. */
export function packEnd(
  records: readonly StoredEntry[],
  from: number,
  most = STORE_SIZES.packRecords,
): number {
  const first = records[from]!;
  if (first.isPack === true) return from + 1;
  let bytes = TABLE_AT + ROW_BYTES + first.sealed.length;
  let to = from + 1;
  for (const end = Math.min(records.length, from + most); to < end; to += 1) {
    const { main, sealed, isPack } = records[to]!;
    bytes += ROW_BYTES + sealed.length;
    if (isPack === true || bytes > PACK_BYTES || main - first.main > MOST_DISTANCE) break;
  }
  return to;
}

/** `place` is that of the last record that the pack had when it was first written. */
export function encodePack(
  blocks: Pick<ByteBlocks, "allocate">,
  place: RevisionKey,
  records: readonly StoredRecord[],
): Uint8Array {
  const tableEnd = TABLE_AT + ROW_BYTES * records.length;
  let length = tableEnd;
  for (const { sealed } of records) length += sealed.length;
  const bytes = blocks.allocate(length);
  bytes[SEAL_BYTES] = records.length;
  let row = TABLE_AT;
  let end = tableEnd;
  for (const { main, sub, sealed } of records) {
    bytes.set(sealed, end);
    end += sealed.length;
    setU32(bytes, row, place.main - main);
    setU32(bytes, row + 4, sub);
    bytes[row + 8] = end;
    bytes[row + 9] = end >>> 8;
    row += ROW_BYTES;
  }
  seal(bytes.subarray(0, tableEnd), place.main, place.sub);
  return bytes;
}

/** Reads a pack in place. Its records are numbered from 0. */
export class Pack {
  readonly count: number;
  readonly #bytes: Uint8Array;
  readonly #main: number;
  readonly #sub: number;

  /** `main` and `sub` are its place. Call `check` before anything but `find`. */
  constructor(bytes: Uint8Array, main: number, sub: number) {
    this.count = bytes[SEAL_BYTES] ?? 0;
    this.#bytes = bytes;
    this.#main = main;
    this.#sub = sub;
  }

  /** Throws `StoreCorrupt` if the table is damaged. */
  check(): this {
    unseal(this.#bytes.subarray(0, TABLE_AT + ROW_BYTES * this.count), this.#main, this.#sub, packName);
    return this;
  }

  main(i: number): number {
    return this.#main - u32At(this.#bytes, TABLE_AT + ROW_BYTES * i);
  }

  sub(i: number): number {
    return u32At(this.#bytes, TABLE_AT + ROW_BYTES * i + 4);
  }

  /** The record without its seal, as a view. Throws `StoreCorrupt`. */
  body(i: number): Uint8Array {
    return unseal(this.#sealed(i), this.main(i), this.sub(i), recordName);
  }

  #sealed(i: number): Uint8Array {
    const from = i === 0 ? TABLE_AT + ROW_BYTES * this.count : this.#end(i - 1);
    return this.#bytes.subarray(from, this.#end(i));
  }

  #end(i: number): number {
    const at = TABLE_AT + ROW_BYTES * i + 8;
    return this.#bytes[at]! | (this.#bytes[at + 1]! << 8);
  }

  /** The first record from this revision on; `count` if there is none. */
  seek(main: number, sub: number): number {
    let i = 0;
    while (i < this.count && (this.main(i) - main || this.sub(i) - sub) < 0) i += 1;
    return i;
  }

  /**
   * The record of this revision as a view, whose seal the caller must check. That also proves its row, so the table is
   * checked only if the record is missing, or is the first, which makes a scrub cover it. Throws `StoreCorrupt`.
   */
  find(main: number, sub: number): Uint8Array | undefined {
    const i = this.#indexOf(main, sub);
    if (i <= 0) this.check();
    return i < 0 ? undefined : this.#sealed(i);
  }

  #indexOf(main: number, sub: number): number {
    const i = this.seek(main, sub);
    return i < this.count && this.main(i) === main && this.sub(i) === sub ? i : -1;
  }

  /** The records as views, with their seals unchecked. */
  records(): StoredRecord[] {
    const all: StoredRecord[] = [];
    for (let i = 0; i < this.count; i += 1) {
      all.push({ main: this.main(i), sub: this.sub(i), sealed: this.#sealed(i) });
    }
    return all;
  }

  /** The other records, like `records`. Null if the pack has none of these. */
  without(revisions: readonly RevisionKey[]): StoredRecord[] | null {
    const gone = revisions.map(({ main, sub }) => this.#indexOf(main, sub));
    const left = this.records().filter((_, i) => !gone.includes(i));
    return left.length === this.count ? null : left;
  }
}

/** The records of an entry, as views whose seals are unchecked. Throws `StoreCorrupt`. */
export function recordsIn(entry: StoredEntry): StoredRecord[] {
  if (entry.isPack !== true) return [entry];
  return new Pack(entry.sealed, entry.main, entry.sub).check().records();
}

function packName(main: number, sub: number): string {
  return `pack that ends with the ${recordName(main, sub)}`;
}

// The objects of the database. Each has a row in a `Table`, which keeps the ids and the times in order. Once packs are
// used, a changed object's record moves there, and its row is only written when it comes, goes, or gets another time.
import type { Cached } from "./cache.js";
import type { PackChange, Packs } from "./packs.js";
import type { ObjectValue } from "./records.js";
import {
  type DuePlace,
  type DueRow,
  damaged,
  type Row,
  rowOf,
  type Table,
  type Transaction,
  type Verified,
} from "./table.js";

/** In place of the record of a packed object. No record is as short. */
const ENCODED = Uint8Array.of(0);
const NO_RECORD = new Uint8Array(0);

/**
 * All that is in memory about one id. It is changed in place, so a command leaves nothing for the garbage collector to
 * keep, and reaches all of it with one lookup.
 */
export class StoredObject implements PackChange, Cached {
  readonly id: string;
  due: number | null;
  sum: number;
  record: Uint8Array;
  exists: boolean;
  isPacked: boolean;
  /** The next commit packs it. */
  isChanged = false;
  /** Null until it is decoded. */
  value: ObjectValue | null = null;
  weight = 0;
  isUsed = false;

  constructor(id: string, row: Row | null, isPacked: boolean) {
    this.id = row?.id ?? id;
    this.due = row?.due ?? null;
    this.sum = row?.sum ?? 0;
    this.record = row?.record ?? NO_RECORD;
    this.exists = row !== null;
    this.isPacked = isPacked;
  }
}

export class ObjectTable {
  /** A row here has its object's record, unless that is packed. */
  readonly rows: Table;
  readonly #packs: Packs;
  readonly #transaction: Transaction;
  #changed = new Map<string, StoredObject>();
  /** The size of their records. */
  changedBytes = 0;

  constructor(rows: Table, packs: Packs, transaction: Transaction) {
    this.rows = rows;
    this.#packs = packs;
    this.#transaction = transaction;
  }

  /** What the next commit packs. */
  get changed(): ReadonlyMap<string, PackChange> {
    return this.#changed;
  }

  /** Use the result only until the same id is loaded again. */
  load(id: string): StoredObject {
    return this.#changed.get(id) ?? this.#transaction.guard(() => this.#read(id));
  }

  #read(id: string): StoredObject {
    const packed = this.#packedRow(id);
    if (packed !== null) return new StoredObject(id, packed, true);
    const row = this.rows.get(id);
    if (row !== null && isPacked(row)) throw missing(id);
    return new StoredObject(id, row, false);
  }

  /** Only for an object that has not changed since the last commit. */
  #packedRow(id: string): Row | null {
    const row = this.#packs.get(id);
    return row && this.rows.verifyTime(row);
  }

  /** Null deletes it. The record is copied. `packs`: whether packs are used, which they then are for good. */
  change(object: StoredObject, row: Row | null, packs: boolean): void {
    const { id, exists, due, isChanged } = object;
    if (row === null) this.rows.delete(id);
    else if (!packs) this.rows.put({ ...row, record: new Uint8Array(row.record) });
    else if (!exists || due !== row.due || !(isChanged || object.isPacked))
      this.rows.put(rowOf(id, row.due, ENCODED));
    const record = row?.record ?? NO_RECORD;
    if (packs) {
      this.changedBytes += record.length - (isChanged ? object.record.length : 0);
      if (!isChanged) this.#changed.set(id, object);
      object.isChanged = true;
    }
    if (record.length === object.record.length) object.record.set(record);
    else object.record = new Uint8Array(record);
    object.due = row?.due ?? null;
    object.sum = row?.sum ?? 0;
    object.exists = row !== null;
    object.value = null;
  }

  committed(): void {
    for (const object of this.#changed.values()) {
      object.isChanged = false;
      object.isPacked = object.exists;
    }
    this.#changed = new Map();
    this.changedBytes = 0;
  }

  /** These are as in `Table`. */
  get newlyDue(): number {
    return this.rows.newlyDue;
  }

  set newlyDue(due: number) {
    this.rows.newlyDue = due;
  }

  ids(prefix: string, after: string, limit: number): string[] {
    return this.rows.ids(prefix, after, limit);
  }

  nextDue(limit: number, after?: DuePlace): DueRow[] {
    return this.rows.nextDue(limit, after).map((row) => {
      if (row.bytes !== ENCODED.length) return row;
      return { ...row, bytes: this.#changed.get(row.id)?.record.length ?? this.#packs.sizeOf(row.id) };
    });
  }

  /** With the record, wherever that is. */
  verifyAfter(position: number): (Row & Verified) | null {
    const row = this.rows.verifyAfter(position);
    if (row === null || !isPacked(row)) return row;
    return this.#transaction.guard(() => {
      const packed = this.#changed.get(row.id) ?? this.#packedRow(row.id);
      if (packed === null) throw missing(row.id);
      const { id, due, sum, record } = packed;
      return { id, due, sum, record, position: row.position, bytes: row.bytes + record.length };
    });
  }
}

function isPacked({ record }: Row): boolean {
  return record.length === ENCODED.length;
}

function missing(id: string): Error {
  return damaged(`the record ${JSON.stringify(id)} is missing`);
}

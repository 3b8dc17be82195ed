// The rows of the database, with their digest, their numbers, and a cache of objects. An object is decoded only when
// its state is needed, so a copy that answers no query keeps only bytes.
// Rule: a cached object is always equal to its record, so that eviction never changes a result.

import { bytesEqual } from "../../base/bytes.js";
import { Cache } from "./cache.js";
import type { ObjectDatabase, TableName } from "./database.js";
import { HeldWork } from "./held-work.js";
import type { StoredObject } from "./object-table.js";
import { decodeEffect, decodeObject, type Effect, type ObjectValue } from "./records.js";
import type { Rows } from "./rows.js";
import { type Row, rowOf } from "./table.js";

/** A larger object counts as several in the cache. */
const CACHE_UNIT_BYTES = 512;
/** A loop compares shorter records faster. */
const NATIVE_COMPARISON_BYTES = 64;
const NOTHING = new Uint8Array(0);

export class ObjectStore implements Rows {
  readonly database: ObjectDatabase;
  /** It also has objects that are known not to exist. */
  #cache: Cache<StoredObject>;
  readonly #cacheSize: () => number;
  /** What `count` returns, by table. A table is counted when it is first asked for. */
  readonly #counts = new Map<TableName, number>();
  #held: HeldWork | null = null;
  /** The sum of the checksums of all rows except results, and of the ids of all results that were ever kept. */
  digest: number;

  constructor(database: ObjectDatabase, cacheSize: () => number, digest: number) {
    this.database = database;
    this.#cacheSize = cacheSize;
    this.#cache = new Cache(cacheSize);
    this.digest = digest;
  }

  row(table: TableName, id: string): Row | null {
    return table === "objects" ? existing(this.#object(id)) : this.database[table].get(id);
  }

  /** If you change its state, call `disown` next. */
  get(id: string): ObjectValue | null {
    const object = this.#object(id);
    if (!object.exists) return null;
    const value = object.value ?? decodeObject(object.record);
    // A small cache may have evicted it at once.
    if (object.weight > 0) object.value = value;
    return value;
  }

  /** The value that `get` has returned no longer belongs to the store. */
  disown(id: string): void {
    const cached = this.#cache.get(id);
    if (cached !== undefined) cached.value = null;
  }

  clearCache(): void {
    this.#cache = new Cache(this.#cacheSize);
  }

  /** Gives the store the value of `row`, if that is the object's present one. This saves decoding it. */
  offer({ id, record }: Row, value: ObjectValue): void {
    const cached = this.#cache.get(id);
    if (cached !== undefined && isSame(cached.record, record)) cached.value ??= value;
  }

  #object(id: string): StoredObject {
    const cached = this.#cache.get(id);
    if (cached !== undefined) return cached;
    const object = this.database.objects.load(id);
    // It may have been in a cache that was cleared.
    object.value = null;
    this.#cache.add(object, weightOf(object));
    return object;
  }

  /** Null deletes the row. The record of an object is copied; any other belongs to the store afterwards. */
  write(table: TableName, id: string, row: Row | null): void {
    const { database } = this;
    if (table === "objects") {
      const object = this.#object(id);
      this.#account(table, existing(object), row);
      database.objects.change(object, row, database.usesAllTables);
      this.#cache.reweigh(object, weightOf(object));
      return;
    }
    if (table !== "results") this.#account(table, database[table].get(id), row);
    // Not the record: the message of an error can depend on the version of Node.js. And expired results are deleted at
    // different times, so none is ever subtracted.
    else if (row !== null) this.digest = (this.digest + rowOf(id, row.due, NOTHING).sum) | 0;
    if (row === null) database[table].delete(id);
    else database[table].put(row);
  }

  #account(table: TableName, old: Row | null, row: Row | null): void {
    this.digest = (this.digest - (old?.sum ?? 0) + (row?.sum ?? 0)) | 0;
    if (table === "notes") this.#held?.onWritten(old, row);
    const count = this.#counts.get(table);
    const counts = (one: Row | null): number =>
      Number(one !== null && (table !== "objects" || one.due !== null));
    if (count !== undefined) this.#counts.set(table, count - counts(old) + counts(row));
  }

  /** How many effects or messages there are, or objects with an alarm. */
  count(table: "objects" | "effects" | "messages"): number {
    const { database } = this;
    const count =
      this.#counts.get(table) ??
      (table === "objects" ? database.objects.rows.countDue() : database[table].countIds(""));
    this.#counts.set(table, count);
    return count;
  }

  get held(): HeldWork {
    this.#held ??= new HeldWork(this.database.notes);
    return this.#held;
  }

  effect(id: string): Effect | null {
    const row = this.database.effects.get(id);
    return row && decodeEffect(row.record);
  }
}

function existing(object: StoredObject): Row | null {
  return object.exists ? object : null;
}

function weightOf({ id, record }: Row): number {
  return Math.ceil((id.length + record.length) / CACHE_UNIT_BYTES);
}

function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return a.length > NATIVE_COMPARISON_BYTES ? Buffer.compare(a, b) === 0 : bytesEqual(a, b);
}

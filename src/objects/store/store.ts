// The rows of the database, with their digest, their numbers, and a cache of objects. An object is decoded only when
// its state is needed, so a copy that answers no query keeps only bytes.
// Rule: a cached object is always equal to its record, so that eviction never changes a result.

import { bytesEqual } from "../../base/bytes.js";
import { Cache } from "./cache.js";
import type { ObjectDatabase, TableName } from "./database.js";
import { type Effect, effectIn, type ObjectValue, objectIn } from "./records.js";
import { type Row, rowOf } from "./table.js";

/** A larger object counts as several in the cache. */
const CACHE_UNIT_BYTES = 512;
const NOTHING = new Uint8Array(0);

interface CachedObject {
  row: Row;
  /** Null until it is decoded. */
  value: ObjectValue | null;
}

/** Reads rows: of the store, or of a draft on top of it. */
export interface Rows {
  /** Valid until the next change. */
  row(table: TableName, id: string): Row | null;
  /** Null if the object does not exist. */
  get(id: string): ObjectValue | null;
}

export class ObjectStore implements Rows {
  readonly database: ObjectDatabase;
  /** Null for an object that is known not to exist. */
  #cache: Cache<CachedObject | null>;
  readonly #cacheSize: () => number;
  /** What `count` returns, by table. A table is counted when it is first asked for. */
  readonly #counts = new Map<TableName, number>();
  /** The sum of the checksums of all rows except results, and of the ids of all results that were ever kept. */
  digest: number;

  constructor(database: ObjectDatabase, cacheSize: () => number, digest: number) {
    this.database = database;
    this.#cacheSize = cacheSize;
    this.#cache = new Cache(cacheSize);
    this.digest = digest;
  }

  row(table: TableName, id: string): Row | null {
    return table === "objects" ? (this.#cached(id)?.row ?? null) : this.database[table].get(id);
  }

  /** If you change its state, call `disown` next. */
  get(id: string): ObjectValue | null {
    const cached = this.#cached(id);
    if (cached === null) return null;
    cached.value ??= objectIn(cached.row.record);
    return cached.value;
  }

  /** The value that `get` has returned no longer belongs to the store. */
  disown(id: string): void {
    const cached = this.#cache.get(id);
    if (cached) cached.value = null;
  }

  clearCache(): void {
    this.#cache = new Cache(this.#cacheSize);
  }

  /** Gives the store the value of `row`, if that is the object's present one. This saves decoding it. */
  offer({ id, record }: Row, value: ObjectValue): void {
    const cached = this.#cache.get(id);
    if (cached && bytesEqual(cached.row.record, record)) cached.value ??= value;
  }

  #cached(id: string): CachedObject | null {
    const cached = this.#cache.get(id);
    return cached === undefined ? this.#keep(id, this.database.objects.get(id)) : cached;
  }

  #keep(id: string, row: Row | null): CachedObject | null {
    const cached = row && { row, value: null };
    this.#cache.set(id, cached, Math.ceil((id.length + (row?.record.length ?? 0)) / CACHE_UNIT_BYTES));
    return cached;
  }

  /** Null deletes the row. Otherwise it belongs to the store afterwards. */
  write(table: TableName, id: string, row: Row | null): void {
    if (table === "results") {
      // Not the record: the message of an error can depend on the version of Node.js. And expired results are deleted
      // at different times, so none is ever subtracted.
      if (row !== null) this.digest = (this.digest + rowOf(id, row.due, NOTHING).sum) | 0;
    } else this.#account(table, this.row(table, id), row);
    if (row === null) this.database[table].delete(id);
    const stored = row && this.database[table].put(row);
    if (table === "objects") this.#keep(id, stored);
  }

  #account(table: TableName, old: Row | null, row: Row | null): void {
    this.digest = (this.digest - (old?.sum ?? 0) + (row?.sum ?? 0)) | 0;
    const count = this.#counts.get(table);
    const counts = (one: Row | null): number =>
      Number(one !== null && (table !== "objects" || one.due !== null));
    if (count !== undefined) this.#counts.set(table, count - counts(old) + counts(row));
  }

  /** How many effects or messages there are, or objects with an alarm. */
  count(table: "objects" | "effects" | "messages"): number {
    const rows = this.database[table];
    const count = this.#counts.get(table) ?? (table === "objects" ? rows.countDue() : rows.countIds(""));
    this.#counts.set(table, count);
    return count;
  }

  effect(id: string): Effect | null {
    const row = this.database.effects.get(id);
    return row && effectIn(row.record);
  }
}

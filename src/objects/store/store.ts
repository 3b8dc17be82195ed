// What the database holds, as values: objects with their alarms, the results of calls with `once`, and pending effects.
// Rule: a cached object is always equal to its record, so that eviction never changes a result.

import { Cache } from "./cache.js";
import type { ObjectDatabase } from "./database.js";
import { type Alarm, type Effect, effectIn, type ObjectValue, objectIn, objectRecord } from "./records.js";
import { NEVER, type Row, rowOf, type Table } from "./table.js";

/** A larger object counts as several in the cache. */
const CACHE_UNIT_BYTES = 512;
const NOTHING = new Uint8Array(0);

export interface StoredObject extends ObjectValue {
  alarms: readonly Alarm[];
  sum: number;
  /** In the cache. */
  readonly weight: number;
}

function weightOf(id: string, record: Uint8Array): number {
  return Math.ceil((id.length + record.length) / CACHE_UNIT_BYTES);
}

export class ObjectStore {
  readonly database: ObjectDatabase;
  /** Null for an object that is known not to exist. */
  readonly #cache: Cache<StoredObject | null>;
  /** The sum of the checksums of all objects and effects, and of the ids of all results that were ever kept. */
  digest: number;

  constructor(database: ObjectDatabase, cacheSize: () => number, digest: number) {
    this.database = database;
    this.#cache = new Cache(cacheSize);
    this.digest = digest;
  }

  /** If you change its state, call `put` or `reload` next. */
  get(id: string): StoredObject | null {
    const cached = this.#cache.get(id);
    return cached === undefined ? this.reload(id) : cached;
  }

  reload(id: string): StoredObject | null {
    const row = this.database.objects.get(id);
    if (row === null) return this.#cached(id, null);
    const { shape, state, alarms } = objectIn(row.record);
    return this.#cached(id, { shape, alarms, state, sum: row.sum, weight: weightOf(id, row.record) });
  }

  /** `old` is what `get` has returned last. */
  put(id: string, old: StoredObject | null, value: ObjectValue, record = objectRecord(value)): void {
    const { shape, alarms, state } = value;
    const row = rowOf(id, alarms[0]?.at ?? null, record);
    this.#replace(this.database.objects, id, old, row);
    const weight = weightOf(id, record);
    if (old?.state === state && old.shape === shape && old.weight === weight) {
      old.alarms = alarms;
      old.sum = row.sum;
    } else this.#cached(id, { shape, alarms, state, sum: row.sum, weight });
  }

  delete(id: string, old: StoredObject | null): void {
    this.#replace(this.database.objects, id, old, null);
    this.#cached(id, null);
  }

  #cached(id: string, object: StoredObject | null): StoredObject | null {
    this.#cache.set(id, object, object?.weight ?? weightOf(id, NOTHING));
    return object;
  }

  #replace(table: Table, id: string, old: Pick<Row, "sum"> | null, row: Row | null): void {
    this.digest = (this.digest - (old?.sum ?? 0) + (row?.sum ?? 0)) | 0;
    if (row === null) table.delete(id);
    else table.put(row);
  }

  /** Expired results count as deleted, because replicas delete them at different times. */
  result(id: string, now: number): Uint8Array | null {
    const row = this.database.results.get(id);
    return row !== null && (row.due ?? NEVER) > now ? row.record : null;
  }

  putResult(id: string, until: number, record: Uint8Array): void {
    this.database.results.put(rowOf(id, until, record));
    // Not the record: the message of an error can depend on the version of Node.js.
    this.digest = (this.digest + rowOf(id, until, NOTHING).sum) | 0;
  }

  effect(id: string): Effect | null {
    const row = this.database.effects.get(id);
    return row && effectIn(row.record);
  }

  putEffect(id: string, due: number, record: Uint8Array): void {
    const { effects } = this.database;
    this.#replace(effects, id, effects.get(id), rowOf(id, due, record));
  }

  deleteEffect(id: string): void {
    const { effects } = this.database;
    this.#replace(effects, id, effects.get(id), null);
  }
}

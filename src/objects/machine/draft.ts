// Changes on top of the store that are not part of the state yet. Commands run on a draft, and queries never see one.
// Rule: a draft changes nothing in the store. It only takes over the decoded values of the objects that it changes.
import { Renewal } from "../../base/renewal.js";
import type { TableName } from "../store/database.js";
import { decodeObject, encodeObject, type ObjectValue } from "../store/records.js";
import type { Rows } from "../store/rows.js";
import type { ObjectStore } from "../store/store.js";
import { type Row, rowOf } from "../store/table.js";
import type { CallSessions } from "./call-sessions.js";

/** All that has happened to one row between two calls of `seal`. */
export interface Change {
  readonly table: TableName;
  readonly id: string;
  /** Of an object: its record at the last `seal`, if it had one. Valid until the store changes. */
  readonly before: Uint8Array | null;
  /** Null if it is deleted. */
  row: Row | null;
  /** Of an object; null until it is decoded. */
  value: ObjectValue | null;
  isSealed: boolean;
}

export class Draft implements Rows {
  readonly store: ObjectStore;
  readonly sessions: CallSessions;
  /** How many effects and messages there have ever been. */
  effectCount: number;
  /** The latest change of each row. */
  readonly #changes: Record<TableName, Map<string, Change>> = {
    objects: new Map(),
    results: new Map(),
    effects: new Map(),
    inboxes: new Map(),
    channels: new Map(),
    messages: new Map(),
    notes: new Map(),
  };
  readonly #renewal = new Renewal();
  #unsealed: Change[] = [];
  /** The size of all records that were written since the last `seal`. */
  writtenBytes = 0;

  constructor(store: ObjectStore, sessions: CallSessions, effectCount: number) {
    this.store = store;
    this.sessions = sessions;
    this.effectCount = effectCount;
  }

  #latest(table: TableName, id: string): Change | undefined {
    return this.#changes[table].get(id);
  }

  row(table: TableName, id: string): Row | null {
    const change = this.#latest(table, id);
    return change === undefined ? this.store.row(table, id) : change.row;
  }

  /** If you change its state, call `putObject`, `delete` or `reload` next. */
  get(id: string): ObjectValue | null {
    const change = this.#latest("objects", id);
    if (change === undefined) return this.store.get(id);
    change.value ??= change.row && decodeObject(change.row.record);
    return change.value;
  }

  /** Drops the value that `get` has returned, so that the next one is decoded from the record. */
  reload(id: string): void {
    const change = this.#latest("objects", id);
    if (change === undefined) this.store.disown(id);
    else change.value = null;
  }

  /** Like `reload` for every object, also those of the store. */
  forgetValues(): void {
    for (const change of this.#changes.objects.values()) change.value = null;
    this.store.clearCache();
  }

  /** The object's record at the last `seal`. */
  sealedRecord(id: string): Uint8Array | null {
    const change = this.#latest("objects", id);
    return change?.isSealed === false ? change.before : (this.row("objects", id)?.record ?? null);
  }

  putObject(id: string, value: ObjectValue, record = encodeObject(value)): void {
    this.#write("objects", id, rowOf(id, value.alarms[0]?.at ?? null, record)).value = value;
  }

  put(table: Exclude<TableName, "objects">, id: string, due: number | null, record: Uint8Array): void {
    this.#write(table, id, rowOf(id, due, record));
  }

  delete(table: TableName, id: string): void {
    this.#write(table, id, null);
  }

  #write(table: TableName, id: string, row: Row | null): Change {
    const latest = this.#latest(table, id);
    if (latest !== undefined) latest.value = null;
    else if (table === "objects") this.store.disown(id);
    this.writtenBytes += row?.record.length ?? 0;
    if (latest?.isSealed === false) {
      latest.row = row;
      return latest;
    }
    const sealed = table !== "objects" ? null : latest === undefined ? this.store.row(table, id) : latest.row;
    const before = sealed?.record ?? null;
    const change: Change = { table, id, before, row, value: null, isSealed: false };
    if (this.#renewal.isDue(this.#changes[table].size)) this.#changes[table] = new Map(this.#changes[table]);
    this.#changes[table].set(id, change);
    this.#unsealed.push(change);
    return change;
  }

  /** Returns the changes since the last call. They stay in the draft until they are released. */
  seal(): readonly Change[] {
    const sealed = this.#unsealed;
    for (const change of sealed) change.isSealed = true;
    this.#unsealed = [];
    this.writtenBytes = 0;
    return sealed;
  }

  /** Call this when the store has these changes. */
  release(changes: readonly Change[]): void {
    for (const change of changes) {
      const { table, id, row, value } = change;
      if (this.#latest(table, id) !== change) continue;
      this.#changes[table].delete(id);
      if (row !== null && value !== null) this.store.offer(row, value);
    }
  }
}

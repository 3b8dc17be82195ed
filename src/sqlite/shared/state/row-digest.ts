// The digest of a database, which is never computed from all of it. Triggers add every row that is written and subtract
// every row that is replaced, which finds commands that differ. Every so many commands, the next stored rows are added
// too, which in time finds what was changed in another way.
import { crc32 } from "node:zlib";
import { crc32 as shortCrc32 } from "../../../base/crc32.js";
import { EMPTY_DIGEST, mixNumber } from "../../../base/digest.js";
import { encodeUtf8 } from "../../../base/utf8.js";
import type { StoredValue } from "../../../sql/queries/stored-value.js";
import { quoted } from "../../../sql/text/quoted.js";
import type { Connection } from "../native/connection.js";
import { localErrorOf } from "../native/driver.js";

/** Part of the state, so the same on every replica. */
export interface DigestState {
  sum: number;
  /** Commands and migrations that were not refused. */
  count: number;
  /** Where the reading of stored rows continues: the position of a table, and the last key as SQL. */
  table: number;
  after: string | null;
}

export const NO_ROWS: Readonly<DigestState> = { sum: 0, count: 0, table: 0, after: null };

/** Replicas that differ in one of these have different digests. */
const READ_EVERY = 1024;
/** That of Synod 0.4.0, which takes a twentieth of the time of short commands. */
const READ_EVERY_BEFORE = 256;
const READ_ROWS = 64;
const READ_BYTES = 64 << 10;
/** Some builds of SQLite allow only 127 arguments. */
const MOST_ARGUMENTS = 100;
/** After a row with this key, SQLite chooses keys at random, or reports a full disk. */
export const LAST_ROWID = "9223372036854775807";
/** What a changed row adds to a commit, roughly: a page if rows are scattered, very little if they are neighbours. */
const ROW_BYTES = 1024;

interface Table {
  readonly name: string;
  readonly hasRowid: boolean;
  /** In quotes, like `columns`. */
  readonly keys: readonly string[];
  readonly columns: readonly string[];
}

export class RowDigest {
  readonly #connection: Connection;
  #tables: readonly Table[] = [];
  #ofSchema = 0;
  state: DigestState = { ...NO_ROWS };
  /** An estimate of what was written. The caller resets it. */
  writtenBytes = 0;

  constructor(connection: Connection) {
    this.#connection = connection;
    connection.define(
      "_synod_hash",
      true,
      (...values) => hashOf(values, 0, values.length) + sizeOf(values) * 2 ** 32,
    );
    // A call costs more than its hashes, so an update passes both rows: that which is added ends at `end`.
    connection.define("_synod_note", false, (...values) => {
      const end = values[0] as number;
      const removed = end < values.length ? hashOf(values, end, values.length) : 0;
      this.state.sum = (this.state.sum + (end > 1 ? hashOf(values, 1, end) : 0) - removed) >>> 0;
      this.writtenBytes += ROW_BYTES + sizeOf(values);
      return null;
    });
  }

  /** `more` belongs to the state too. */
  digest(more: Uint8Array): number {
    return [this.state.sum, this.state.count, crc32(more)].reduce(mixNumber, this.#ofSchema);
  }

  /** Removes the triggers, which would keep a migration from dropping a column. */
  unwatch(): void {
    const triggers = this.#connection.rows<{ name: string }>(
      "SELECT name FROM temp.sqlite_schema WHERE type = 'trigger'",
    );
    for (const { name } of triggers) this.#connection.exec(`DROP TRIGGER temp.${quoted(name)}`);
  }

  /** Call this when the schema has changed. The triggers are temporary, so they are not in the file. */
  watch(withVirtual: boolean): void {
    this.unwatch();
    if (withVirtual) this.#connection.leaveDefensiveMode();
    this.#tables = tablesOf(this.#connection, withVirtual);
    for (const [i, table] of this.#tables.entries()) this.#connection.exec(triggersOf(table, i));
    const names = this.#connection.rows<{ name: string }>(
      "SELECT name FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*' AND name <> '_synod' ORDER BY name",
    );
    this.#ofSchema = crc32(JSON.stringify([names, this.#tables]));
  }

  /** Call this when the tables have changed for good. */
  readFromStart(): void {
    Object.assign(this.state, { table: 0, after: null });
  }

  /** Call this after each command that was not refused. Returns whether it has added stored rows to the sum. */
  counted(hasSteadyRules: boolean): boolean {
    this.state.count += 1;
    const isDue = this.state.count % (hasSteadyRules ? READ_EVERY : READ_EVERY_BEFORE) === 0;
    if (isDue) this.#readOn();
    return isDue;
  }

  /** None if no replica can read them, as with a column whose name is not UTF-8. All would stop otherwise. */
  *#rowsOf(sql: string): Iterable<object> {
    try {
      yield* this.#connection.prepare(sql).iterate();
    } catch (error) {
      if (localErrorOf(error) !== null) throw error;
    }
  }

  #readOn(): void {
    const { state } = this;
    const left = { rows: READ_ROWS, bytes: READ_BYTES };
    for (; state.table < this.#tables.length; state.table += 1) {
      const sql = readingOf(this.#tables[state.table]!, state.table, state.after);
      for (const row of this.#rowsOf(sql)) {
        const { hash, key } = row as { hash: number; key: string };
        state.sum = (state.sum + (hash >>> 0)) >>> 0;
        state.after = key;
        left.rows -= 1;
        left.bytes -= Math.floor(hash / 2 ** 32);
        if (left.rows === 0 || left.bytes <= 0) return;
      }
      state.after = null;
    }
    state.table = 0;
  }
}

/** How a full-text index is cut into segments depends on when a replica has committed. */
const OF_SEGMENTS = /_(?:data|idx|segments|segdir|stat)$/;

/** A virtual table cannot have triggers, but the shadow tables in which it stores its rows can. */
function tablesOf(connection: Connection, withVirtual: boolean): Table[] {
  const namesIn = (pragma: string, table: string) =>
    connection.rows<{ name: string }>(`SELECT name FROM ${pragma}(?)`, table).map(({ name }) => quoted(name));
  const tables = connection
    .rows<{ name: string; type: string; wr: number }>(
      "SELECT name, type, wr FROM pragma_table_list WHERE schema = 'main' " +
        "AND name NOT GLOB 'sqlite_*' AND name <> '_synod' ORDER BY name",
    )
    .filter(
      ({ name, type }) => type === "table" || (withVirtual && type === "shadow" && !OF_SEGMENTS.test(name)),
    );
  return tables.map(({ name, wr }) => {
    const columns = namesIn("pragma_table_info", name);
    if (wr === 1) return { name, hasRowid: false, keys: namesIn("pragma_index_info", name), columns };
    return { name, hasRowid: true, keys: ["_rowid_"], columns: ["_rowid_", ...columns] };
  });
}

function triggersOf({ name, hasRowid, columns }: Table, position: number): string {
  const valuesOf = (row: string) => [`${position}.0`, ...columns.map((column) => `${row}.${column}`)];
  const added = argumentsOf(valuesOf("new"));
  const removed = argumentsOf(valuesOf("old"));
  const note = (adds: string[], removes: string[]) =>
    `SELECT _synod_note(${[`${1 + adds.length}.0`, ...adds, ...removes]});`;
  const refusal = hasRowid
    ? `SELECT RAISE(ABORT, 'the rowid ${LAST_ROWID} cannot be used') WHERE new._rowid_ = ${LAST_ROWID};`
    : "";
  const both =
    2 * added.length <= MOST_ARGUMENTS ? note(added, removed) : note(added, []) + note([], removed);
  return Object.entries({
    INSERT: refusal + note(added, []),
    UPDATE: refusal + both,
    DELETE: note([], removed),
  })
    .map(
      ([event, body]) =>
        `CREATE TEMP TRIGGER _synod_${event}_${position} AFTER ${event} ON main.${quoted(name)} BEGIN ${body} END;`,
    )
    .join("");
}

function readingOf({ name, keys, columns }: Table, position: number, after: string | null): string {
  const key = keys.map((each) => `quote(${each})`).join(" || ',' || ");
  const hash = `_synod_hash(${argumentsOf([`${position}.0`, ...columns])})`;
  const rest = after === null ? "" : `WHERE (${keys.join()}) > (${after})`;
  return `SELECT ${hash} AS hash, ${key} AS key FROM ${quoted(name)} AS t ${rest} ORDER BY t.${keys.join(", t.")} LIMIT ${READ_ROWS}`;
}

function argumentsOf(values: string[]): string[] {
  if (values.length <= MOST_ARGUMENTS) return values;
  return [...values.slice(0, MOST_ARGUMENTS), `_synod_hash(${argumentsOf(values.slice(MOST_ARGUMENTS))})`];
}

const float = new DataView(new ArrayBuffer(8));

/** 32 bits. */
function hashOf(values: readonly StoredValue[], from: number, to: number): number {
  let hash = EMPTY_DIGEST;
  for (let i = from; i < to; i += 1) {
    const value = values[i]!;
    if (value === null) hash = mixNumber(hash, 0);
    else if (typeof value === "string") hash = mixNumber(hash, 2 ** 32 + sumOf(value));
    else if (typeof value === "object") hash = mixNumber(hash, 2 * 2 ** 32 + crc32(value));
    else {
      if (typeof value === "bigint") float.setBigInt64(0, value);
      // An integer in a column of reals can come as either.
      else if (Number.isSafeInteger(value)) float.setBigInt64(0, BigInt(value));
      else float.setFloat64(0, value);
      hash = mixNumber(mixNumber(hash, 3 * 2 ** 32 + float.getUint32(0)), float.getUint32(4));
    }
  }
  return hash;
}

/** Up to this length, calling zlib takes longer than computing the same in a loop. */
const SHORT_TEXT = 32;

let last = { text: "", sum: 0 };

/** An update usually leaves a text as it is. */
function sumOf(text: string): number {
  if (text === last.text) return last.sum;
  const shown = beforeNul(text);
  const sum = shown.length <= SHORT_TEXT ? shortCrc32(encodeUtf8(shown)) : crc32(shown);
  if (text.length < 1000) last = { text, sum };
  return sum;
}

/** Some versions of `node:sqlite` show no more of a text. */
function beforeNul(text: string): string {
  const end = text.indexOf("\0");
  return end < 0 ? text : text.slice(0, end);
}

/** Of texts and blobs, up to a megabyte. */
function sizeOf(values: readonly StoredValue[]): number {
  let size = 0;
  for (const value of values) {
    if (typeof value === "string") size += beforeNul(value).length;
    else if (typeof value === "object" && value !== null) size += value.length;
  }
  return Math.min(size, 1 << 20);
}

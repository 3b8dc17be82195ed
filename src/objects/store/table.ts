// A table of checksummed records by id, each with the time at which it is due. Changes stay in memory until they are
// committed: a busy record is written once per commit, and a transaction that a full disk has ended is easy to repeat.
import { crc32 } from "../../base/crc32.js";
import { mixByte, mixNumber } from "../../base/digest.js";
import type { DriverStatement } from "../../sqlite/shared/native/driver.js";

export const NEVER = Number.POSITIVE_INFINITY;

export interface Row {
  readonly id: string;
  /** Whole milliseconds since 1970; null for never. */
  readonly due: number | null;
  readonly sum: number;
  readonly record: Uint8Array;
}

/** A place in the order of times. Equal times are in the order of `position`, which only this file knows. */
export interface DuePlace {
  readonly due: number;
  readonly position: number;
}

/** The place before all rows of that time. */
export function beforeTime(due: number): DuePlace {
  return { due, position: 0 };
}

export const EARLIEST = beforeTime(Number.MIN_SAFE_INTEGER);

export interface DueRow extends DuePlace {
  readonly id: string;
  readonly bytes: number;
}

/** A step of a scrub. */
export interface Verified {
  /** Where the next one goes on. */
  readonly position: number;
  /** About how much of the file it has covered. */
  readonly bytes: number;
}

/** The open transaction. */
export interface Transaction {
  statement(sql: string): DriverStatement;
  /** Runs `work`, and turns whatever it throws into an error that stops the replica. */
  guard<T>(work: () => T): T;
}

export function rowOf(id: string, due: number | null, record: Uint8Array): Row {
  let sum = crc32(record);
  for (let i = 0; i < id.length; i += 1) sum = mixByte(sum, id.charCodeAt(i));
  // Signed, so that it is a small integer to V8. It is a stored format, in which null counts as the time 0.
  return { id, due, sum: mixNumber(sum, due ?? 0) | 0, record };
}

/** SQLite has no checksums of its own. A row from the file also needs `Table.verifyTime`. */
export function verified(row: Row): Row {
  const { id, due, sum, record } = row;
  const hasRightTypes =
    typeof id === "string" && (due === null || typeof due === "number") && ArrayBuffer.isView(record);
  if (hasRightTypes && rowOf(id, due, record).sum === sum) return row;
  throw damaged(`the record ${JSON.stringify(id)} has a wrong checksum`);
}

export function damaged(what: string): Error {
  return Object.assign(new Error(what), { code: "SQLITE_CORRUPT" });
}

/** Found through an index, whose entries have no checksum, and so are compared with their rows. */
interface Indexed {
  readonly isIntact: number;
}

/** With a rowid, because SQLite compares the long rows of other tables whole. */
export function schemaOf(name: string): string {
  return `CREATE TABLE ${name} (id TEXT NOT NULL UNIQUE, due INTEGER, sum INTEGER NOT NULL, record BLOB NOT NULL);
    CREATE INDEX ${name}_due ON ${name} (due) WHERE due IS NOT NULL;`;
}

export class Table {
  readonly #name: string;
  readonly #transaction: Transaction;
  readonly #select: DriverStatement;
  readonly #neighbours: DriverStatement;
  readonly #following: DriverStatement;
  /** Null stands for a deletion. `#written` has the changes that are in the open transaction. */
  #unwritten = new Map<string, Row | null>();
  #written = new Map<string, Row | null>();
  /** The size of the uncommitted records. */
  changedBytes = 0;
  /** The earliest time of the rows that were put since the one who works them off has last reset this. */
  newlyDue = EARLIEST.due;
  /** Null until it is looked up. It spares most reads a query, because few programs ever use the time 0. */
  #mayHaveTimeZero: boolean | null = null;

  constructor(name: string, transaction: Transaction) {
    this.#name = name;
    this.#transaction = transaction;
    this.#select = transaction.statement(`SELECT id, due, sum, record FROM ${name} WHERE id = ?`);
    const neighbour = (side: string): string =>
      `ifnull((SELECT ${this.#entries("id")} WHERE id ${side} LIMIT 1), 1)`;
    this.#neighbours = transaction.statement(
      `SELECT ${neighbour("> ? ORDER BY id")} AND ${neighbour("< ? ORDER BY id DESC")} AS isIntact`,
    );
    this.#following = transaction.statement(
      `SELECT rowid AS position, *, rowid IS (SELECT rowid FROM ${name} WHERE id = r.id)
        AND (due IS NULL OR EXISTS (SELECT 1 FROM ${name} INDEXED BY ${name}_due WHERE due = r.due AND rowid = r.rowid))
        AS isIntact FROM ${name} AS r WHERE rowid > ? ORDER BY rowid LIMIT 1`,
    );
  }

  /** SQL: the column `isIntact` and the FROM clause, for a search in the index of `column`. */
  #entries(column: "id" | "due"): string {
    return `${column} IS (SELECT ${column} FROM ${this.#name} WHERE rowid = e.rowid) AS isIntact FROM ${this.#name} AS e`;
  }

  #checkIndex({ isIntact }: Indexed): void {
    if (isIntact !== 1) throw damaged(`an index of the table ${this.#name} differs from its rows`);
  }

  /** About how many rows are uncommitted. */
  get changes(): number {
    return this.#unwritten.size + this.#written.size;
  }

  get(id: string): Row | null {
    const changed = this.#unwritten.get(id);
    if (changed !== undefined) return changed;
    return this.#transaction.guard(() => {
      const row = this.#select.get(id) as Row | undefined;
      if (row !== undefined) return this.verifyTime(verified(row));
      // A search that a damaged entry has misled ends next to that entry.
      this.#checkIndex(this.#neighbours.get(id, id) as Indexed);
      return null;
    });
  }

  /**
   * The times null and 0 have the same checksum, and are one bit apart in the file, so the index of times must agree.
   * Call it inside `guard`, with a row as the open transaction has it. Returns the row.
   */
  verifyTime(row: Row): Row {
    const { id, due } = row;
    if (due !== null && due !== 0) return row;
    this.#mayHaveTimeZero ??= this.#findsTimeZero("");
    if (due === null && !this.#mayHaveTimeZero) return row;
    const isZero = this.#findsTimeZero(`AND rowid = (SELECT rowid FROM ${this.#name} WHERE id = ?)`, id);
    if (isZero === (due === 0)) return row;
    throw damaged(`the record ${JSON.stringify(id)} has a wrong time`);
  }

  #findsTimeZero(condition: string, ...parameters: unknown[]): boolean {
    const sql = `SELECT 1 FROM ${this.#name} INDEXED BY ${this.#name}_due WHERE due = 0 ${condition} LIMIT 1`;
    return this.#transaction.statement(sql).get(...parameters) !== undefined;
  }

  /** The row belongs to the table afterwards. */
  put(row: Row): void {
    if (row.due === 0) this.#mayHaveTimeZero = true;
    if (row.due !== null) this.newlyDue = Math.min(this.newlyDue, row.due);
    this.changedBytes += row.record.length - (this.#unwritten.get(row.id)?.record.length ?? 0);
    this.#unwritten.set(row.id, row);
  }

  delete(id: string): void {
    this.#unwritten.set(id, null);
  }

  /** Up to `limit` ids that begin with `prefix` and follow `after`, in the order of their UTF-8 bytes. */
  ids(prefix: string, after: string, limit: number): string[] {
    const sql = `SELECT id, ${this.#entries("id")} WHERE id >= max(?, ?) AND id <> ? ORDER BY id LIMIT ?`;
    const rows = this.#all<Pick<Row, "id">>(sql, prefix, after, after, limit);
    return rows.map(({ id }) => id).filter((id) => id.startsWith(prefix));
  }

  /** Like `ids`, with the sizes of their records. `prefix` is as for `countIds`. */
  sizes(prefix: string, after: string, limit: number): Pick<DueRow, "id" | "bytes">[] {
    const sql = `SELECT id, length(record) AS bytes, ${this.#entries("id")} WHERE id > max(?, ?) AND id < ? ORDER BY id LIMIT ?`;
    return this.#all(sql, prefix, after, `${prefix}\x80`, limit);
  }

  /** The ids whose records contain this ASCII text. `prefix` is as for `countIds`. */
  idsWith(prefix: string, text: string): string[] {
    const sql = `SELECT id, ${this.#entries("id")} WHERE id >= ? AND id < ? AND instr(record, CAST(? AS BLOB))`;
    return this.#all<Pick<Row, "id">>(sql, prefix, `${prefix}\x80`, text).map(({ id }) => id);
  }

  /** The times of up to `limit` rows whose ids follow `after`, in the order of `ids`. */
  timesAfter(after: string, limit: number): Pick<Row, "id" | "due">[] {
    return this.#all(`SELECT id, due, ${this.#entries("id")} WHERE id > ? ORDER BY id LIMIT ?`, after, limit);
  }

  /** The `limit` rows that are due first, of those that follow `after`. */
  nextDue(limit: number, { due, position }: DuePlace = EARLIEST): DueRow[] {
    const select = `SELECT id, due, rowid AS position, length(record) AS bytes, ${this.#entries("due")}`;
    // One query for both would read all rows of that time.
    const ties = this.#all<DueRow>(
      `${select} WHERE due = ? AND rowid > ? ORDER BY rowid LIMIT ?`,
      due,
      position,
      limit,
    );
    const later = `${select} WHERE due > ? ORDER BY due, rowid LIMIT ?`;
    return ties.length === limit ? ties : [...ties, ...this.#all<DueRow>(later, due, limit - ties.length)];
  }

  /** How many rows have a time. It reads the whole index of times. */
  countDue(): number {
    return this.#count("due IS NOT NULL");
  }

  /** How many ids begin with `prefix`, which must be followed by ASCII in all of them. */
  countIds(prefix: string): number {
    return this.#count("id >= ? AND id < ?", prefix, `${prefix}\x80`);
  }

  #count(condition: string, ...parameters: unknown[]): number {
    const sql = `SELECT count(*) AS count, 1 AS isIntact FROM ${this.#name} WHERE ${condition}`;
    return this.#all<{ count: number }>(sql, ...parameters)[0]?.count ?? 0;
  }

  #all<Found>(sql: string, ...parameters: unknown[]): Found[] {
    return this.#transaction.guard(() => {
      this.write();
      const rows = this.#transaction.statement(sql).all(...parameters) as (Found & Indexed)[];
      for (const row of rows) this.#checkIndex(row);
      return rows;
    });
  }

  /** Verifies the stored row after `position`, and returns it; null at the end. */
  verifyAfter(position: number): (Row & Verified) | null {
    return this.#transaction.guard(() => {
      const row = this.#following.get(position) as (Row & Indexed & { position: number }) | undefined;
      if (row === undefined) return null;
      this.verifyTime(verified(row));
      this.#checkIndex(row);
      return { ...row, bytes: row.id.length + row.record.length };
    });
  }

  /** Adds the changes to the open transaction. */
  write(): void {
    if (this.#unwritten.size === 0) return;
    const remove = this.#transaction.statement(`DELETE FROM ${this.#name} WHERE id = ?`);
    const put = this.#transaction.statement(
      `INSERT INTO ${this.#name} VALUES (?, ?, ?, ?) ON CONFLICT (id) DO UPDATE SET (due, sum, record) = (excluded.due, excluded.sum, excluded.record)`,
    );
    const isFirst = this.#written.size === 0;
    for (const [id, row] of this.#unwritten) {
      if (row === null) remove.run(id);
      else put.run(id, row.due, row.sum, row.record);
      if (!isFirst) this.#written.set(id, row);
    }
    if (isFirst) this.#written = this.#unwritten;
    this.#unwritten = new Map();
  }

  /** Deletes up to `limit` rows that are due by `time`. A rollback brings them back. */
  sweep(time: number, limit: number): void {
    const sql = `DELETE FROM ${this.#name} WHERE rowid IN (SELECT rowid FROM ${this.#name} WHERE due <= ? LIMIT ?)`;
    this.#transaction.statement(sql).run(time, limit);
  }

  committed(): void {
    this.#written = new Map();
    this.changedBytes = 0;
  }

  rolledBack(): void {
    this.#unwritten = new Map([...this.#written, ...this.#unwritten]);
    this.#written = new Map();
    // The rows will get other positions.
    this.newlyDue = EARLIEST.due;
  }
}

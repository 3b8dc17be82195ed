// Copies the rows of a table that SQLite can still reach. A scan ends at the first damage, so it is approached from
// both sides, and what lies between is searched by halves.

import { orError, SqlError } from "../../sql/queries/sql-error.js";
import type { StoredValue } from "../../sql/queries/stored-value.js";
import { quoted } from "../../sql/text/quoted.js";
import type { Handle } from "../engine/handle.js";

/** A damaged page may span more rowids than can be tried. After so many ranges, only those with rows are halved. */
const MOST_RANGES = 10_000;
/** All rowids, cut at the powers of two, because halving would take long to arrive at the usual small ones. */
const FIRST_RANGES: readonly (readonly [bigint, bigint])[] = [
  [-(2n ** 63n), 0n],
  ...Array.from({ length: 63 }, (_, i) => [1n << BigInt(i), (2n << BigInt(i)) - 1n] as const),
];

type Take = (row: StoredValue[]) => void;

/** `target` has the table already. Returns whether all rows were readable. */
export function copyTable(source: Handle, target: Handle, name: string): boolean {
  const columns = target.rows("SELECT name FROM pragma_table_info(?)", name).flat().map(String);
  const hasRowid = target.rows("SELECT wr FROM pragma_table_list(?)", name)[0]![0] === 0n;
  const isFree = (alias: string): boolean => columns.every((column) => column.toLowerCase() !== alias);
  const rowid = hasRowid ? ["rowid", "_rowid_", "oid"].find(isFree) : undefined;
  const names = [...(rowid === undefined ? [] : [rowid]), ...columns.map(quoted)];
  const select = `SELECT ${names.map(packed)} FROM ${quoted(name)} NOT INDEXED`;
  const insert = target.prepare(
    `INSERT OR IGNORE INTO ${quoted(name)} (${names}) VALUES (${names.map((_, i) => unpacked(`?${i + 1}`))})`,
  );
  const take: Take = (row) => {
    insert.bind(row);
    insert.step();
    insert.reset();
  };
  try {
    if (scan(source, select, take)) return true;
    if (rowid !== undefined) searchRowids(source, select, rowid, take);
    else if (!hasRowid) scan(source, `${select} ORDER BY ${reversedKey(target, name)}`, take);
    return false;
  } finally {
    insert.finalize();
  }
}

/** Text travels as bytes, since it need not be valid UTF-8. A first byte tells it from a blob. */
function packed(column: string): string {
  return `CASE typeof(${column}) WHEN 'text' THEN CAST('t' || ${column} AS BLOB)
    WHEN 'blob' THEN CAST('b' || ${column} AS BLOB) ELSE ${column} END`;
}

function unpacked(value: string): string {
  return `CASE WHEN typeof(${value}) <> 'blob' THEN ${value}
    WHEN substr(${value}, 1, 1) = CAST('t' AS BLOB) THEN CAST(substr(${value}, 2) AS TEXT) ELSE substr(${value}, 2) END`;
}

function searchRowids(source: Handle, select: string, rowid: string, take: Take): void {
  const ranges = [...FIRST_RANGES];
  for (let [low, high] of ranges) {
    const width = high - low;
    const between = (): string => `${select} WHERE ${rowid} BETWEEN ${low} AND ${high} ORDER BY ${rowid}`;
    const isWhole = scan(source, between(), (row) => {
      take(row);
      low = (row[0] as bigint) + 1n;
    });
    if (isWhole) continue;
    scan(source, `${between()} DESC`, (row) => {
      take(row);
      high = (row[0] as bigint) - 1n;
    });
    const middle = (low + high) >> 1n;
    if (low < high && (high - low < width || ranges.length < MOST_RANGES))
      ranges.push([low, middle], [middle + 1n, high]);
  }
}

function reversedKey(target: Handle, name: string): string[] {
  return target
    .rows('SELECT name, coll, "desc" FROM pragma_index_xinfo(?) WHERE key', name)
    .map(
      ([column, collation, descends]) =>
        `${quoted(String(column))} COLLATE ${collation} ${descends ? "ASC" : "DESC"}`,
    );
}

/** Returns false if it has ended at damage. What `take` throws is passed on. */
function scan(source: Handle, sql: string, take: Take): boolean {
  const statement = source.prepare(sql);
  try {
    for (;;) {
      const row = orError(() => (statement.step() ? statement.row() : null));
      if (row === null || row instanceof SqlError) return row === null;
      take(row);
    }
  } finally {
    statement.finalize();
  }
}

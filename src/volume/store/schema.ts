// The tables of a volume. Their format has a version of its own, in the one row of the table `volume`.
import type { Row, Run } from "./connection.js";
import { ROOT } from "./records.js";

const FORMAT = 1;

const DEFINITIONS = [
  `CREATE TABLE volume (
    format INTEGER, epoch INTEGER, claim TEXT, member INTEGER, timeout_ms INTEGER, successor INTEGER, failures INTEGER,
    commits INTEGER, last_inode INTEGER
  ) STRICT`,
  `CREATE TABLE inodes (
    id INTEGER PRIMARY KEY, mode INTEGER, uid INTEGER, gid INTEGER, links INTEGER, device INTEGER, size INTEGER,
    atime INTEGER, mtime INTEGER, ctime INTEGER, target BLOB, parent INTEGER, last_position INTEGER, stale_from INTEGER
  ) STRICT`,
  "CREATE INDEX garbage ON inodes (id) WHERE links = 0 OR stale_from IS NOT NULL",
  `CREATE TABLE entries (
    directory INTEGER, name BLOB, inode INTEGER, type INTEGER, position INTEGER, PRIMARY KEY (directory, name)
  ) STRICT, WITHOUT ROWID`,
  "CREATE INDEX listings ON entries (directory, position)",
  "CREATE TABLE chunks (key INTEGER PRIMARY KEY, bytes BLOB) STRICT",
];

export const TABLE_NAMES = "SELECT name FROM sqlite_schema WHERE type = 'table'";

/** The database is not a volume that this version can use. */
export class NotAVolume extends Error {}

/** Gets the rows of `TABLE_NAMES`. False for an empty database. Throws `NotAVolume`. */
export function isVolume(tables: readonly Row[]): boolean {
  const names = tables.map(([name]) => name);
  if (names.length === 0) return false;
  if (["volume", "inodes", "entries", "chunks"].every((name) => names.includes(name))) return true;
  throw new NotAVolume("this is an ordinary database, and not a volume: use another data directory");
}

export function checkFormat(format: number): void {
  if (format === FORMAT) return;
  throw new NotAVolume(
    `the volume has format ${format}, but this version supports ${FORMAT}: start a version that supports it`,
  );
}

/** The caller adds the root directory. */
export function createTables(run: Run): void {
  for (const sql of DEFINITIONS) run(sql);
  run("INSERT INTO volume (format, epoch, failures, last_inode) VALUES (?, 0, 0, ?)", FORMAT, ROOT);
}

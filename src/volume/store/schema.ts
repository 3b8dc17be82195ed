// The tables of a volume. Their format has a version of its own, in the one row of `volume_head`.
import type { Row, Run } from "./connection.js";
import { ROOT } from "./records.js";

/** A volume is created in this format, which every release can read, and is upgraded once all members allow it (V7). */
export const FIRST_FORMAT = 1;
/** The previous release knows this one, so an owner need not wait for any member before it upgrades that far. */
export const PREVIOUS_FORMAT = 2;
export const NEWEST_FORMAT = 3;
/** "SynV", in the header of the SQLite file, where it tells a volume from an ordinary database without a query. */
export const VOLUME_APPLICATION_ID = 0x53796e56;

export const CHUNKS_TABLE = "volume_chunks";

const DEFINITIONS = [
  `PRAGMA application_id = ${VOLUME_APPLICATION_ID}`,
  `CREATE TABLE volume_head (
    format INTEGER, epoch INTEGER, claim TEXT, member INTEGER, relay_port INTEGER, timeout_ms INTEGER,
    successor INTEGER, failures INTEGER, commits INTEGER, last_inode INTEGER
  ) STRICT`,
  `CREATE TABLE volume_inodes (
    id INTEGER PRIMARY KEY, mode INTEGER, uid INTEGER, gid INTEGER, links INTEGER, device INTEGER, size INTEGER,
    atime INTEGER, mtime INTEGER, ctime INTEGER, target BLOB, parent INTEGER, last_position INTEGER, stale_from INTEGER
  ) STRICT`,
  "CREATE INDEX volume_garbage ON volume_inodes (id) WHERE links = 0 OR stale_from IS NOT NULL",
  `CREATE TABLE volume_entries (
    directory INTEGER, name BLOB, inode INTEGER, type INTEGER, position INTEGER, PRIMARY KEY (directory, name)
  ) STRICT, WITHOUT ROWID`,
  "CREATE INDEX volume_listings ON volume_entries (directory, position)",
  "CREATE TABLE volume_chunks (key INTEGER PRIMARY KEY, bytes BLOB) STRICT",
];

/** Each column is null until it is first written. Adding one rewrites no row, however large the volume is. */
const ADDED_COLUMNS = [
  { format: 2, table: "volume_head", name: "hostname", type: "TEXT" },
  { format: 2, table: "volume_head", name: "path", type: "TEXT" },
  { format: 2, table: "volume_head", name: "stopped_in", type: "TEXT" },
  { format: 2, table: "volume_inodes", name: "btime", type: "INTEGER" },
  { format: 2, table: "volume_inodes", name: "chunks", type: "INTEGER" },
  { format: 3, table: "volume_head", name: "running_on", type: "TEXT" },
  { format: 3, table: "volume_head", name: "last_end", type: "TEXT" },
];

export const IDENTIFICATION =
  "SELECT application_id, (SELECT count(*) FROM sqlite_schema) FROM pragma_application_id";

/** The database is not a volume that this version can use. */
export class NotAVolume extends Error {}

/** Gets the rows of `IDENTIFICATION`. False for an empty database. Throws `NotAVolume`. */
export function isVolume([row]: readonly Row[]): boolean {
  const [applicationId, definitions] = row!.map(Number);
  if (applicationId === VOLUME_APPLICATION_ID) return true;
  if (definitions === 0) return false;
  throw new NotAVolume(
    "this is an ordinary database, and not a volume: use another data directory, and a secret that no other cluster has",
  );
}

export function checkFormat(format: number): void {
  if (format >= FIRST_FORMAT && format <= NEWEST_FORMAT) return;
  throw new NotAVolume(
    `the volume has format ${format}, but this version supports up to ${NEWEST_FORMAT}: start a version that supports it`,
  );
}

/** The caller adds the root directory. */
export function createTables(run: Run): void {
  for (const sql of DEFINITIONS) run(sql);
  run(
    "INSERT INTO volume_head (format, epoch, failures, last_inode) VALUES (?, 0, 0, ?)",
    FIRST_FORMAT,
    ROOT,
  );
}

export function upgradeTables(run: Run, from: number, to: number): void {
  for (const { format, table, name, type } of ADDED_COLUMNS)
    if (format > from && format <= to) run(`ALTER TABLE ${table} ADD COLUMN ${name} ${type}`);
  run("UPDATE volume_head SET format = ?", to);
}

/** For a volume that may have lost the row with its format. */
export function formatByColumns(run: Run): number {
  const newest = ADDED_COLUMNS.findLast(
    ({ table, name }) => run("SELECT 1 FROM pragma_table_info(?) WHERE name = ?", table, name).length > 0,
  );
  return newest?.format ?? FIRST_FORMAT;
}

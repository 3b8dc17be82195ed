// The tables of a volume. Their format has a version of its own, in the one row of `volume_head`.
import type { Row, Run } from "./connection.js";
import { ROOT } from "./records.js";

/** A volume is created in this format, which every release can read, and is upgraded once all members allow it (V7). */
export const FIRST_FORMAT = 1;
export const NEWEST_FORMAT = 2;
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
const ADDED_IN_FORMAT_2 = [
  "volume_head ADD COLUMN hostname TEXT",
  "volume_head ADD COLUMN path TEXT",
  "volume_head ADD COLUMN stopped_in TEXT",
  "volume_inodes ADD COLUMN btime INTEGER",
  "volume_inodes ADD COLUMN chunks INTEGER",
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

/** The volume must have the first format. */
export function upgradeTables(run: Run): void {
  for (const change of ADDED_IN_FORMAT_2) run(`ALTER TABLE ${change}`);
  run("UPDATE volume_head SET format = ?", NEWEST_FORMAT);
}

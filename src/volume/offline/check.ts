// Finds where the tables of a volume contradict each other. Checksums cannot: such pages were wrong when written.
import type { Connection } from "../store/connection.js";
import { CHUNK_BYTES, INDEX_BITS, MAX_CHUNKS, MAX_NAME_BYTES, Mode, ROOT } from "../store/records.js";
import { checkFormat, FIRST_FORMAT } from "../store/schema.js";
import { IS_DIRECTORY, IS_FILE, STORED_COUNT, WITH_EXPECTED } from "./expected.js";
import { pathsOf } from "./paths.js";

/** Of each kind. */
const MAX_FLAWS = 100;
const INDEX = `(key & ${MAX_CHUNKS - 1})`;

interface Rule {
  /** Selects the inodes that break it. Each statement sees one state, so an owner may commit between two. */
  readonly sql: string;
  /** It follows the path. */
  readonly text: string;
  /** Whether it reads a column that the first format lacks. */
  readonly isOfLaterFormat?: true;
}

const differs = (column: string): string =>
  `${WITH_EXPECTED} SELECT id FROM volume_inodes JOIN expected USING (id) WHERE ${column} IS NOT expected_${column}`;

const RULES: readonly Rule[] = [
  {
    sql: `SELECT ${ROOT} WHERE NOT EXISTS (SELECT 1 FROM volume_inodes WHERE id = ${ROOT} AND ${IS_DIRECTORY})`,
    text: "is missing, or is not a directory",
  },
  {
    sql: "SELECT id FROM volume_inodes WHERE id > (SELECT last_inode FROM volume_head)",
    text: "has a number that would be given out again",
  },
  {
    sql: `SELECT inode FROM volume_entries LEFT JOIN volume_inodes ON id = inode WHERE type IS NOT mode & ${Mode.type}`,
    text: "is a name for an inode that is missing, or of another type",
  },
  {
    sql: `SELECT inode FROM volume_entries LEFT JOIN volume_inodes ON id = directory WHERE ${IS_DIRECTORY} IS NOT TRUE`,
    text: "is in a directory that is missing",
  },
  {
    sql: `SELECT inode FROM volume_entries
      WHERE name IN (x'', x'2e', x'2e2e') OR instr(name, x'2f') OR instr(name, x'00') OR length(name) > ${MAX_NAME_BYTES}`,
    text: "has a name that no file can have",
  },
  {
    sql: "SELECT directory FROM volume_entries GROUP BY directory, position HAVING count(*) > 1 OR position < 1",
    text: "has entries that a listing would miss",
  },
  { sql: differs("last_position"), text: "has entries whose positions would be given out again" },
  { sql: differs("links"), text: "has a link count that does not match its names" },
  { sql: differs("size"), text: "has another number of entries than it says" },
  { sql: differs("parent"), text: "is not in the directory that it names as its parent" },
  {
    sql: `WITH RECURSIVE reached (id) AS (
        SELECT ${ROOT}
        UNION SELECT inode FROM volume_entries JOIN reached ON directory = id WHERE type = ${Mode.directory}
      )
      SELECT id FROM volume_inodes WHERE ${IS_DIRECTORY} AND links > 0 AND id NOT IN reached`,
    text: "cannot be reached from the root",
  },
  {
    sql: `SELECT DISTINCT key >> ${INDEX_BITS} FROM volume_chunks LEFT JOIN volume_inodes ON id = key >> ${INDEX_BITS}
      WHERE ${IS_FILE} IS NOT TRUE OR length(bytes) > ${CHUNK_BYTES}
        OR (${INDEX} < coalesce(stale_from, ${MAX_CHUNKS}) AND ${INDEX} * ${CHUNK_BYTES} + length(bytes) > size)`,
    text: "has stored bytes that do not belong to it",
  },
  {
    sql: `SELECT id FROM volume_inodes WHERE ${IS_FILE} AND chunks <> ${STORED_COUNT}`,
    text: "has another number of chunks than it says",
    isOfLaterFormat: true,
  },
];

/** Resolves with a sentence for each flaw. Rejects with `NotAVolume` for a later format. */
export async function checkVolume(read: Connection["read"]): Promise<string[]> {
  const heads = await read("SELECT format FROM volume_head");
  if (heads.length !== 1) return [`the volume has ${heads.length} heads instead of one`];
  const format = Number(heads[0]![0]);
  checkFormat(format);
  const flaws: { readonly id: number; readonly text: string }[] = [];
  for (const { sql, text, isOfLaterFormat } of RULES) {
    if (isOfLaterFormat && format === FIRST_FORMAT) continue;
    for (const [id] of await read(`${sql} LIMIT ${MAX_FLAWS}`)) flaws.push({ id: Number(id), text });
  }
  const pathOf = await pathsOf(
    read,
    flaws.map(({ id }) => id),
  );
  return flaws.map(({ id, text }) => `${pathOf(id)} ${text}`);
}

// What each inode must say about itself, by the entries and chunks that the tables have. A check compares the two, and
// a repair makes them agree.
import { CHUNK_BYTES, INDEX_BITS, MAX_CHUNKS, Mode, ROOT } from "../store/records.js";

export const IS_DIRECTORY = `(mode & ${Mode.type} = ${Mode.directory})`;
export const IS_FILE = `(mode & ${Mode.type} = ${Mode.file})`;
/** How many chunks a file without holes has, apart from stale ones. */
export const FULL_COUNT = `min((size + ${CHUNK_BYTES - 1}) / ${CHUNK_BYTES}, coalesce(stale_from, ${MAX_CHUNKS}))`;
/** How many chunks it has in the table. */
export const STORED_COUNT = `(
  SELECT count(*) FROM volume_chunks
  WHERE key BETWEEN id << ${INDEX_BITS} AND (id << ${INDEX_BITS}) + (${FULL_COUNT} - 1)
)`;

/** Begins a statement that may use the table `expected`. */
export const WITH_EXPECTED = `
  WITH names AS MATERIALIZED (
    SELECT inode AS id, count(*) AS names, min(directory) AS directory FROM volume_entries GROUP BY inode
  ), children AS MATERIALIZED (
    SELECT directory AS id, count(*) AS entries, sum(type = ${Mode.directory}) AS subdirectories,
      max(position) AS position
    FROM volume_entries GROUP BY directory
  ), expected AS (
    SELECT id,
      CASE WHEN NOT ${IS_DIRECTORY} THEN coalesce(names, 0)
        WHEN id = ${ROOT} THEN 2 + coalesce(names, 0) + coalesce(subdirectories, 0)
        WHEN names > 0 THEN 1 + names + coalesce(subdirectories, 0)
        ELSE 0 END AS expected_links,
      iif(${IS_DIRECTORY}, coalesce(entries, 0), size) AS expected_size,
      iif(${IS_DIRECTORY}, coalesce(directory, parent), parent) AS expected_parent,
      max(last_position, coalesce(position, 0)) AS expected_last_position
    FROM volume_inodes LEFT JOIN names USING (id) LEFT JOIN children USING (id)
  )`;

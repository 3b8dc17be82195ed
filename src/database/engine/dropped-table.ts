// With foreign keys on, DROP TABLE first deletes all rows, and that cascades. A migration that rebuilds a table would
// lose the rows of its children without an error, so such a statement is refused.

import { refused } from "../../sql/queries/sql-error.js";
import { quoted } from "../../sql/text/quoted.js";
import type { Handle } from "./handle.js";

const ACTING_KEYS = `SELECT t.name, k."from" FROM main.sqlite_schema AS t, pragma_foreign_key_list(t.name, 'main') AS k
  WHERE t.type = 'table' AND k."table" = ?1 COLLATE NOCASE AND t.name <> ?1 COLLATE NOCASE
  AND k.on_delete NOT IN ('NO ACTION', 'RESTRICT') ORDER BY 1`;
const WAY_OUT =
  "to rebuild a table, turn foreign keys off before its transaction begins (with libSQL, use client.migrate() or the fetch that exclusively() provides); otherwise remove those rows first";

export function checkDrop(handle: Handle, table: string): void {
  for (const [child, column] of handle.rows(ACTING_KEYS, table) as [string, string][]) {
    if (
      handle.rows(`SELECT 1 FROM main.${quoted(child)} WHERE ${quoted(column)} IS NOT NULL LIMIT 1`)
        .length === 0
    )
      continue;
    throw refused(`dropping ${table} would delete or change rows of ${child}: ${WAY_OUT}`);
  }
}

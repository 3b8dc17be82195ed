// What a schema must not have, however a statement has brought it about. The text of a statement alone cannot tell.

import { refused } from "../../../sql/queries/sql-error.js";
import type { StateFile } from "../../shared/state/state-file.js";
import { type Runnable, statementOf } from "../statements/statement.js";

/** Call this when `sql` has run. Throws if it must be undone. */
export function checkSchema(file: StateFile, sql: string): void {
  const has = (query: string): boolean => file.connection.rows(query).length > 0;
  const temporary = file.temporaryName();
  if (temporary !== undefined) {
    throw refused(
      `${temporary} cannot be temporary, because all clients share the replica's connection: create it without TEMP, and drop it later`,
    );
  }
  if (has("SELECT 1 FROM sqlite_schema WHERE lower(name) GLOB 'pragma_*'"))
    throw refused("a name that begins with pragma_ would hide one of SQLite's functions: choose another");
  const hidesRowid = `SELECT 1 FROM sqlite_schema AS t CROSS JOIN pragma_table_xinfo(t.name) AS c
    WHERE t.type = 'table' AND instr(lower(t.sql), '_rowid_') AND lower(c.name) = '_rowid_'`;
  if (has(hidesRowid)) throw refused("no column can be called _rowid_: choose another name");
  if (/virtual|rename/i.test(sql)) checkShadowsUnused(file);
  file.time.checkNewSchema();
}

/** In upper case: the tables in which virtual tables store their data. */
export function shadowsIn({ connection }: StateFile): Set<string> {
  const rows = connection.rows<{ name: string }>("SELECT name FROM pragma_table_list WHERE type = 'shadow'");
  return new Set(rows.map(({ name }) => name.toUpperCase()));
}

/** A view or a trigger may have named one before it existed. */
export function checkShadowsUnused(file: StateFile): void {
  const shadows = shadowsIn(file);
  if (shadows.size === 0) return;
  const users = file.connection.rows<{ name: string; sql: string }>(
    "SELECT name, sql FROM sqlite_schema WHERE type IN ('view', 'trigger')",
  );
  for (const { name, sql } of users) {
    const shadow = (statementOf(sql) as Runnable).possibleShadows.find((used) => shadows.has(used));
    if (shadow !== undefined)
      throw refused(
        `${name} uses ${shadow.toLowerCase()}, which is a part of a virtual table: drop it first`,
      );
  }
}

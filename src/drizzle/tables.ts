// The tables as SQLite has them, and the check at the start that Drizzle's schema describes the same.
import { type Column, is, SQL, type Table } from "drizzle-orm";
import type { SqlDatabase, SqlValue } from "../sqlite/named-commands/sql-database.js";
import type { ColumnNames } from "./column-names.js";
import { expressionOf, isInserted, isMiswritten } from "./defaults.js";
import { getTableColumns, storedNameOf } from "./internals.js";

export interface StoredColumn {
  /** The declared type in lower case, and whether the column is generated. */
  readonly kind: string;
  /** SQL. */
  readonly default: string | null;
}

/** The columns of each table and view. Names are in lower case, because SQLite ignores the difference. */
export type Tables = ReadonlyMap<string, ReadonlyMap<string, StoredColumn>>;

/** SQLite lists no column for these. */
export const ROWID = /^(?:rowid|oid|_rowid_)$/i;

export function tablesIn(db: SqlDatabase): Tables {
  const all = db.prepare<{ name: string; type: string }>(
    "SELECT name, type FROM sqlite_schema WHERE type IN ('table', 'view')",
  );
  const tables = new Map<string, ReadonlyMap<string, StoredColumn>>();
  for (const { name, type } of all.all()) {
    try {
      tables.set(name.toLowerCase(), columnsOf(db, name));
    } catch (error) {
      // SQLite allows a view that names what does not exist, and reports it to the statements that use the view.
      if (type !== "view") throw error;
    }
  }
  return tables;
}

function columnsOf(db: SqlDatabase, table: string): Map<string, StoredColumn> {
  const rows = db
    .prepare<{ name: string; type: string; hidden: number; dflt_value: string | null }>(
      "SELECT * FROM pragma_table_xinfo(?)",
    )
    .all(table);
  return new Map(
    rows.map((row) => [
      row.name.toLowerCase(),
      { kind: kindOf(row.type, row.hidden > 1), default: row.dflt_value },
    ]),
  );
}

export function kindOf(type: string, isGenerated: boolean): string {
  return type.toLowerCase() + (isGenerated ? " generated" : "");
}

/** Throws a `TypeError` if the migrations have not caught up with `table`: only some replicas would refuse commands. */
export function checkTable(table: Table, names: ColumnNames, tables: Tables, db: SqlDatabase): void {
  const behind = (what: string, remedy = "") =>
    new TypeError(`the migrations do not make ${what}: run "drizzle-kit generate"${remedy}`);
  const tableName = storedNameOf(table);
  const columns = tables.get(tableName.toLowerCase());
  if (columns === undefined) throw behind(`the schema's table ${tableName}`);
  for (const column of Object.values(getTableColumns(table))) {
    const name = names.getColumnCasing(column);
    const stored = columns.get(name.toLowerCase());
    if (stored === undefined && !ROWID.test(name)) {
      const remedy = column.keyAsName ? ", and give drizzleMachine the same casing as drizzle-kit" : "";
      throw behind(`the schema's column ${tableName}.${name}`, remedy);
    }
    if (!hasDefaultOf(column, stored?.default ?? null, db)) {
      throw behind(
        `the default that the schema has for ${tableName}.${name}`,
        ". If it is computed at every start, as new Date() is, use $defaultFn, or SQL such as .default(sql`(unixepoch())`)",
      );
    }
  }
}

function hasDefaultOf(column: Column, stored: string | null, db: SqlDatabase): boolean {
  if (column.default === undefined || column.default === null) return true;
  if (stored === null) return false;
  if (is(column.default, SQL) || isMiswritten(column, stored)) return true;
  const { value } = db
    .prepare<{ value: SqlValue }>(`SELECT ${expressionOf(stored)} AS value`, { bigints: true })
    .get()!;
  return isInserted(column, value);
}

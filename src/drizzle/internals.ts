// What Drizzle exports for its drivers. Some of it is not declared, and 1.0 has replaced most, so one minor version is
// supported. package.json allows any, because a program may use another one without `synod/drizzle`. Rule: these are
// not imported by name, which would fail with a SyntaxError before the version is checked.
import * as drizzle from "drizzle-orm";
import type { SelectedFieldsOrdered } from "drizzle-orm/sqlite-core";
import * as sqliteCore from "drizzle-orm/sqlite-core";
import { npmVersion } from "drizzle-orm/version";
import { checkDrizzleVersion } from "./supported-version.js";

checkDrizzleVersion(npmVersion);

export const {
  createTableRelationsHelpers,
  extractTablesRelationalConfig,
  fillPlaceholders,
  getTableColumns,
} = drizzle;
export const {
  BaseSQLiteDatabase: SQLiteDatabase,
  SQLitePreparedQuery,
  SQLiteSession,
  SQLiteSyncDialect,
  SQLiteTransaction,
} = sqliteCore;

/** For each table of a join, whether every row has it. */
export type Joins = Record<string, boolean> | undefined;

export const { mapResultRow, orderSelectedFields } = drizzle as unknown as {
  mapResultRow(fields: SelectedFieldsOrdered, row: unknown[], joins: Joins): unknown;
  orderSelectedFields(fields: object): SelectedFieldsOrdered;
};

const ORIGINAL_NAME = Symbol.for("drizzle:OriginalName");

/** The name in the database, also of an alias. */
export function storedNameOf(table: drizzle.Table): string {
  return Reflect.get(table, ORIGINAL_NAME) as string;
}

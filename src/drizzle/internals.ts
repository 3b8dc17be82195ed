// What Drizzle exports for its drivers, but leaves out of its declarations. These are why package.json names one minor
// version of it.
import * as drizzle from "drizzle-orm";
import type { SelectedFieldsOrdered } from "drizzle-orm/sqlite-core";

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

// The names of columns in the database. Drizzle's own cache goes by the name of the table, and so fails when a program
// has two definitions of one.
import type { Casing, Column } from "drizzle-orm";
import { toCamelCase, toSnakeCase } from "drizzle-orm/casing";

export interface ColumnNames {
  getColumnCasing(column: Column): string;
}

export function columnNames(casing: Casing | undefined): ColumnNames {
  const convert = casing === "snake_case" ? toSnakeCase : toCamelCase;
  return { getColumnCasing: ({ name, keyAsName }) => (keyAsName && casing ? convert(name) : name) };
}

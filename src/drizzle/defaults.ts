// The two meanings of a column's `.default(value)`: the SQL that drizzle-kit writes into the table, and the value that
// Drizzle inserts. They differ for dates, bytes, custom types, and a string in a JSON column.
import { type Column, is, SQL } from "drizzle-orm";

/** The default in the table's definition, as drizzle-kit writes it. */
export function generatedDefaultOf({ default: value }: Column): string {
  if (typeof value === "string") return `'${value.replaceAll("'", "''")}'`;
  return typeof value === "object" ? `'${JSON.stringify(value)}'` : String(value);
}

/** Whether a table's default is what drizzle-kit writes for the column, but not what Drizzle inserts. */
export function isMiswritten(column: Column, stored: string | null | undefined): boolean {
  const value: unknown = column.default;
  if (value === undefined || value === null || is(value, SQL) || stored !== generatedDefaultOf(column))
    return false;
  const written = typeof value === "object" ? JSON.stringify(value) : value;
  return !isInserted(column, written);
}

/** Whether Drizzle inserts this `value` for the column's default. */
export function isInserted(column: Column, value: unknown): boolean {
  return textOf(value) === textOf(column.mapToDriverValue(column.default));
}

const KEYWORD = /^(?:NULL|TRUE|FALSE|CURRENT_(?:TIME|DATE|TIMESTAMP))$/i;
const BARE_NAME = /^[a-z_\u0080-\uffff][\w$\u0080-\uffff]*$/i;
const QUOTED_NAME = /^(?:(?:"[^"]*")+|(?:`[^`]*`)+|\[[^\]]*\])$/;

/** A table's default as an expression. After DEFAULT, and only there, SQLite reads a name as text. */
export function expressionOf(stored: string): string {
  if (BARE_NAME.test(stored)) return KEYWORD.test(stored) ? stored : `'${stored}'`;
  if (!QUOTED_NAME.test(stored)) return stored;
  const quote = stored.at(-1)!;
  return `'${stored
    .slice(1, -1)
    .replaceAll(quote + quote, quote)
    .replaceAll("'", "''")}'`;
}

function textOf(value: unknown): string {
  if (typeof value === "boolean") return String(Number(value));
  return String(value instanceof Uint8Array ? Buffer.from(value) : value);
}

// Pieces of SQL about rows. A `row` is the name or alias of a table in the statement.
import { quoted } from "../../../sql/text/quoted.js";
import type { Column, Table, Term } from "./tables.js";

export function inMain({ name }: Table): string {
  return `main.${quoted(name)}`;
}

export function valuesOf(row: string, columns: readonly Column[]): string[] {
  return columns.map(({ name }) => `${row}.${quoted(name)}`);
}

/** A text that is the same only for the same types and bytes. SQL's `=` takes 1 for 1.0, and may take 'a' for 'A'. */
export function imageOf(row: string, columns: readonly Column[]): string {
  // `quote` would end a text at its first NUL.
  const images = valuesOf(row, columns).map(
    (value) => `iif(typeof(${value}) = 'text', 't' || hex(${value}), quote(${value}))`,
  );
  return `concat_ws(',', ${images})`;
}

export function collated({ sql, collation }: Term): string {
  return `${sql} COLLATE ${quoted(collation)}`;
}

export function haveSameKey(row: string, other: string, key: readonly Term[]): string {
  return key.map((term) => `${row}.${term.sql} = ${other}.${collated(term)}`).join(" AND ");
}

/**
 * The value's literal, or the value if it is a float. A text need not be valid UTF-8, so it is written as a blob, and
 * a blob as hex digits. A cast in each literal would do too, but compiling many of those is very slow.
 */
export function asLiteral(value: string): string {
  return `CASE typeof(${value}) WHEN 'real' THEN ${value} WHEN 'text' THEN quote(CAST(${value} AS BLOB))
    WHEN 'blob' THEN quote(hex(${value})) ELSE quote(${value}) END`;
}

export function fromLiteral(value: string): string {
  return `CASE typeof(${value}) WHEN 'blob' THEN CAST(${value} AS TEXT)
    WHEN 'text' THEN unhex(${value}) ELSE ${value} END`;
}

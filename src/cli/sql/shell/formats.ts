// The ways in which the shell prints rows. Each yields lines.
import stringWidth from "string-width";
import { printable, printableLine } from "../../../base/printable.js";
import type { StoredValue } from "../../../sql/queries/stored-value.js";
import { quoted } from "../../../sql/text/quoted.js";
import type { Rows } from "./answers.js";
import { hexOf, literal } from "./literals.js";

/** A result, or a part of one. Only `asTable` needs all rows at once. */
export interface Page extends Pick<Rows, "columns" | "rows"> {
  readonly hasEarlier?: boolean;
  readonly hasMore?: boolean;
}

export type Format = (page: Page, screenWidth: number) => Iterable<string>;

const GAP = " | ";

/** A table that is too wide becomes a list of records, so that no value is cut short. */
export const asTable: Format = function* ({ columns, rows }, screenWidth) {
  const head = columns.map(printableLine);
  const cells = rows.map((row) =>
    row.map((value) => (typeof value === "string" ? printableLine(value) : literal(value))),
  );
  const widths = head.map(widthOf);
  for (const row of cells) {
    for (const [i, cell] of row.entries()) widths[i] = Math.max(widths[i]!, widthOf(cell));
    if (widths.reduce((sum, width) => sum + GAP.length + width) > screenWidth)
      return yield* asRecords(head, cells);
  }
  const lineOf = (texts: readonly string[], values: readonly StoredValue[]): string =>
    texts
      .map((text, i) => {
        const padding = " ".repeat(widths[i]! - widthOf(text));
        if (typeof values[i] === "bigint" || typeof values[i] === "number") return padding + text;
        return i === texts.length - 1 ? text : text + padding;
      })
      .join(GAP);
  yield lineOf(head, []);
  yield widths.map((width) => "-".repeat(width)).join("-+-");
  for (const [i, row] of cells.entries()) yield lineOf(row, rows[i]!);
};

function* asRecords(head: readonly string[], cells: readonly (readonly string[])[]): Iterable<string> {
  const width = Math.max(...head.map(widthOf));
  const labels = head.map((name) => name + " ".repeat(width - widthOf(name)));
  for (const [number, row] of cells.entries()) {
    if (number > 0) yield "";
    for (const [i, cell] of row.entries()) yield labels[i] + GAP + cell;
  }
}

/** Measuring is slow, and a text of this length fits no screen anyway. */
const LONGEST_MEASURED = 2000;

function widthOf(text: string): number {
  return text.length > LONGEST_MEASURED || /^[ -~]*$/.test(text) ? text.length : stringWidth(text);
}

export const asJson: Format = function* ({ columns, rows, hasEarlier, hasMore }) {
  const keys = distinct(columns).map(jsonOf);
  if (rows.length === 0) yield "[]";
  for (const [number, row] of rows.entries()) {
    const fields = row.map((value, i) => `${keys[i]}:${jsonOf(value)}`);
    yield `${number === 0 && !hasEarlier ? "[" : " "}{${fields}}${number === rows.length - 1 && !hasMore ? "]" : ","}`;
  }
};

function jsonOf(value: StoredValue): string {
  if (typeof value === "bigint" || typeof value === "number") return literal(value);
  return printable(JSON.stringify(value instanceof Uint8Array ? hexOf(value) : value));
}

/** A join often has two columns with one name, and a parser would keep only the last. */
function distinct(names: readonly string[]): string[] {
  const taken = new Set<string>();
  for (const name of names) {
    let key = name;
    for (let number = 1; taken.has(key); number += 1) key = `${name}:${number}`;
    taken.add(key);
  }
  return [...taken];
}

export const asCsv: Format = function* ({ columns, rows, hasEarlier }) {
  for (const row of hasEarlier ? rows : [columns, ...rows]) yield row.map(csvOf).join(",");
};

/** NULL is an empty field, and an empty text is quoted. */
function csvOf(value: StoredValue): string {
  if (value === null) return "";
  if (typeof value === "bigint" || typeof value === "number") return literal(value);
  const text = typeof value === "string" ? value : hexOf(value);
  return /^$|[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

export function asInserts(table: string): Format {
  return function* ({ columns, rows }) {
    const start = insertInto(table, distinct(columns));
    for (const row of rows) yield `${start} (${row.map(literal).join(", ")});`;
  };
}

export function insertInto(table: string, columns: readonly string[]): string {
  return `INSERT INTO ${quoted(table)} (${columns.map(quoted).join(", ")}) VALUES`;
}

// Reads all rows of a table as literals, in pages that fit an answer.
import { isUtf8 } from "node:buffer";
import type { StoredValue } from "../../../sql/queries/stored-value.js";
import { quoted } from "../../../sql/text/quoted.js";
import { type Rows, ShellError } from "./answers.js";
import { literal, textInHex } from "./literals.js";

export type Read = (sql: string, floats?: readonly number[]) => Promise<Rows["rows"]>;

export interface TableShape {
  readonly name: string;
  readonly columns: readonly string[];
  /** Those of the columns that identify a row. */
  readonly key: readonly { readonly column: string; readonly collation: string }[];
}

const PAGE_ROWS = 2048;
const TEXT_TAG = "t".charCodeAt(0);

export async function* pagesOf(read: Read, { name, columns, key }: TableShape): AsyncIterable<string[][]> {
  const select = `SELECT ${columns.map(quoted).map(tagged)} FROM main.${quoted(name)}`;
  const order = key.map(({ column, collation }) => `${quoted(column)} COLLATE ${quoted(collation)}`);
  let last: StoredValue[] = [];
  for (let limit = PAGE_ROWS; ;) {
    // The plus removes the affinity of a cast.
    const bounds = last.map(
      (value, i) => `+${isFloat(value) ? "?" : taggedLiteral(value)} COLLATE ${quoted(key[i]!.collation)}`,
    );
    const where = last.length === 0 ? "" : `WHERE (${key.map(({ column }) => quoted(column))}) > (${bounds})`;
    try {
      const rows = await read(`${select} ${where} ORDER BY ${order} LIMIT ${limit}`, last.filter(isFloat));
      yield rows.map((row) => row.map(taggedLiteral));
      if (rows.length < limit) return;
      last = key.map(({ column }) => rows.at(-1)![columns.indexOf(column)]!);
      limit = Math.min(PAGE_ROWS, Math.ceil(limit * 1.25));
    } catch (error) {
      if (!(error instanceof ShellError && error.code === "SQLITE_TOOBIG" && limit > 1)) throw error;
      limit = Math.ceil(limit / 8);
    }
  }
}

function isFloat(value: StoredValue): value is number {
  return Number.isFinite(value);
}

/** A text may be invalid UTF-8, which JSON cannot carry. So texts and blobs travel as bytes, after a letter. */
function tagged(column: string): string {
  return `CASE typeof(${column}) WHEN 'text' THEN CAST('t' || ${column} AS BLOB) WHEN 'blob' THEN CAST('b' || ${column} AS BLOB) ELSE ${column} END`;
}

function taggedLiteral(value: StoredValue): string {
  if (!(value instanceof Uint8Array)) return literal(value);
  const bytes = value.subarray(1);
  if (value[0] !== TEXT_TAG) return literal(bytes);
  return isUtf8(bytes) ? literal(Buffer.from(bytes).toString()) : textInHex(bytes);
}

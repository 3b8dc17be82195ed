// Which field of a CSV file goes into which column. Rule: no field with a value is dropped, unless SQLite computes it.

import { quoted } from "../../../../sql/text/quoted.js";
import { ShellError } from "../answers.js";
import { literal } from "../literals.js";
import type { Read } from "../table-rows.js";
import type { ImportOptions } from "./options.js";
import { atLine, type CsvRecord } from "./records.js";
import type { FitsTable } from "./separator.js";
import type { Column } from "./values.js";

export interface Target {
  /** One for each field. Null if the header has no name there, as for the empty columns of a sheet. */
  readonly columns: readonly (Column | null)[];
  readonly isNew: boolean;
}

/** Creates the table if there is none. Throws a `ShellError`. */
export async function prepareTarget(read: Read, options: ImportOptions, first: CsvRecord): Promise<Target> {
  const { file, table, hasHeader } = options;
  let all = await columnsOf(read, table);
  const isNew = all.length === 0;
  if (!hasHeader) {
    if (isNew) throw new ShellError(`no such table: ${table}; without a header, you must create it first`);
    return { columns: all.filter(({ isGenerated }) => !isGenerated), isNew };
  }
  const names = first.fields.map((field) => field?.trim() ?? "");
  const refusal = (cause: string): ShellError =>
    atLine(file, first.line, `${cause}. If this line is not the header, add --skip LINES or --no-header`);
  const named = names.filter((name) => name !== "");
  const repeated = named.find((name, i) => named.findIndex((other) => isSame(name, other)) < i);
  if (repeated !== undefined) throw refusal(`two columns have the name "${repeated}"`);
  if (named.length === 0) throw refusal("no column has a name");
  if (isNew) {
    await read(`CREATE TABLE ${quoted(table)} (${named.map((name) => `${quoted(name)} TEXT`).join(", ")})`);
    all = await columnsOf(read, table);
  }
  const columns = names.map((name) => {
    const column = name === "" ? null : all.find((one) => isSame(one.name, name));
    if (column !== undefined) return column;
    throw refusal(
      `${table} has no column "${name}", only ${all.map((one) => one.name).join(", ")}: correct that name, or delete the column`,
    );
  });
  return { columns, isNew };
}

export async function tableFit(read: Read, { table, hasHeader }: ImportOptions): Promise<FitsTable> {
  const all = await columnsOf(read, table);
  if (!hasHeader) return (fields) => fields.length === all.filter(({ isGenerated }) => !isGenerated).length;
  return (fields) =>
    fields.every((field) => field.trim() === "" || all.some(({ name }) => isSame(name, field.trim())));
}

function isSame(a: string, b: string): boolean {
  return a.normalize().toLowerCase() === b.normalize().toLowerCase();
}

async function columnsOf(read: Read, table: string): Promise<Column[]> {
  const rows = await read(
    `SELECT name, type, "notnull", hidden, (SELECT max(strict) FROM pragma_table_list(${literal(table)}))
    FROM pragma_table_xinfo(${literal(table)}) WHERE hidden <> 1`,
  );
  return (rows as [string, string, bigint, bigint, bigint][]).map(
    ([name, type, notNull, hidden, strict]) => ({
      name,
      type,
      isNotNull: notNull === 1n,
      isGenerated: hidden !== 0n,
      isStrict: strict === 1n,
    }),
  );
}

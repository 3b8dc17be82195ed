// `.import`: adds the rows of a CSV file to a table. Rule: it is one transaction, so an error leaves nothing behind.

import { printableLine } from "../../../../base/printable.js";
import { counted } from "../../../format/counted.js";
import { ShellError } from "../answers.js";
import type { Connection } from "../connection.js";
import { insertInto } from "../formats.js";
import type { Read } from "../table-rows.js";
import { prepareTarget, type Target, tableFit } from "./columns.js";
import { type ImportOptions, importOptions } from "./options.js";
import { atLine, type CsvFile, type CsvRecord, withCsvFile } from "./records.js";
import { missingParent, withForwardReferences } from "./self-references.js";
import { converterFor } from "./values.js";

export interface ImportHost {
  readonly connection: Connection;
  readonly signal: AbortSignal;
  /** In the open transaction, or else in a new one. The shell rolls either back if `work` throws. */
  inTransaction(work: () => Promise<void>): Promise<void>;
}

interface Row {
  /** In parentheses. */
  readonly values: string;
  readonly line: number;
}

/** Rows share a statement up to about so many characters, or so many rows. */
const INSERT_LENGTH = 64 << 10;
const INSERT_ROWS = 1000;
/** For fewer rows, searching the table once for each costs less than building an index. */
const LONG_FILE_ROWS = 20;
const FOREIGN_KEY = "SQLITE_CONSTRAINT_FOREIGNKEY";

/** Throws a `ShellError`. */
export async function importCsv(host: ImportHost, args: readonly string[]): Promise<void> {
  const read: Read = (sql) => host.connection.rows({ sql }, host.signal);
  const options = importOptions(args);
  const { file, table } = options;
  let summary = "";
  await withCsvFile(options, await tableFit(read, options), async (csv) => {
    const first = await csv.records.next();
    if (first.done === true) throw new ShellError(`${file} has no rows`);
    try {
      await host.inTransaction(async () => {
        const target = await prepareTarget(read, options, first.value);
        await withForwardReferences(read, table, async (speedUp) => {
          const count = await insertAll(host, options, target, csv, first.value, speedUp);
          summary = `(${counted(count, "row")} imported into ${target.isNew ? "the new table " : ""}${table})`;
        });
      });
    } catch (error) {
      // Only the commit can fail after the rows are in. It leaves the transaction open, and does not name the row.
      const isOfParent = summary !== "" && error instanceof ShellError && error.code === FOREIGN_KEY;
      const cause = isOfParent ? await missingParent(read, table) : null;
      throw cause === null
        ? error
        : new ShellError(`${file}: FOREIGN KEY constraint failed: ${cause}`, FOREIGN_KEY);
    }
  });
  console.error(printableLine(summary));
}

/** Resolves with the number of rows. */
async function insertAll(
  host: ImportHost,
  options: ImportOptions,
  target: Target,
  { separator, records }: CsvFile,
  first: CsvRecord,
  onLongFile: () => Promise<void>,
): Promise<number> {
  const { file, table } = options;
  const names = target.columns.flatMap((column) =>
    column === null || column.isGenerated ? [] : column.name,
  );
  const start = insertInto(table, names);
  const rowOf = rowMaker(target, options, separator);
  const rows = options.hasHeader ? [] : [rowOf(first)];
  let count = rows.length;
  let length = 0;
  for await (const record of records) {
    const row = rowOf(record);
    rows.push(row);
    count += 1;
    length += row.values.length;
    if (length < INSERT_LENGTH && rows.length < INSERT_ROWS) continue;
    if (count === rows.length) await onLongFile();
    await insert(host, start, rows.splice(0), file);
    length = 0;
  }
  if (count === rows.length && count >= LONG_FILE_ROWS) await onLongFile();
  if (rows.length > 0) await insert(host, start, rows, file);
  return count;
}

function rowMaker(
  { columns }: Target,
  { file, decimal }: ImportOptions,
  separator: string,
): (record: CsvRecord) => Row {
  const converters = columns.map((column) =>
    column === null || column.isGenerated ? null : converterFor(column, decimal, separator),
  );
  const width = columns.findLastIndex((column) => column !== null) + 1;
  return ({ fields, line }) => {
    const stray = fields.findIndex((field, i) => field && !columns[i]);
    if (stray >= 0 || fields.length < width) {
      const cause =
        stray >= 0 ? `field ${stray + 1} has no column` : `it has ${fields.length} of ${width} fields`;
      throw atLine(file, line, `${cause}: correct this line or the header, or give --separator or --skip`);
    }
    try {
      return { values: `(${converters.flatMap((convert, i) => convert?.(fields[i]!) ?? [])})`, line };
    } catch (error) {
      throw error instanceof ShellError ? atLine(file, line, error.message) : error;
    }
  };
}

async function insert(
  { connection, signal }: ImportHost,
  start: string,
  rows: readonly Row[],
  file: string,
): Promise<void> {
  const sql = start + rows.map(({ values }) => values).join();
  const { error } = await connection.run([{ sql }], signal);
  if (error === null) return;
  const isOfRow = /^SQLITE_(?:CONSTRAINT|MISMATCH)/.test(error.code ?? "");
  if (!isOfRow) throw error;
  // SQLite does not say which row it was. Outside the transaction, which a trigger may have ended, none must be tried.
  if (connection.transaction !== null) {
    const singly = await connection.run(
      rows.map(({ values }) => ({ sql: start + values })),
      signal,
    );
    if (singly.error?.message === error.message)
      throw atLine(file, rows[singly.results.length]!.line, error.message, error.code);
  }
  throw new ShellError(`${file}, lines ${rows[0]!.line}-${rows.at(-1)!.line}: ${error.message}`, error.code);
}

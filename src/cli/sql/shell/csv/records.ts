// Cuts a CSV file into records as it is read.

import { pipeline } from "node:stream";
import { CsvError, type Options, parse } from "csv-parse";
import { ShellError } from "../answers.js";
import { textOf } from "./file-text.js";
import type { ImportOptions } from "./options.js";
import { type FitsTable, separatorIn } from "./separator.js";

export interface CsvRecord {
  /** Null for an empty field without quotes. */
  readonly fields: readonly (string | null)[];
  /** Where it begins, counted from 1. */
  readonly line: number;
}

export interface CsvFile {
  readonly separator: string;
  /** Without the rows that have nothing but separators and spaces, which spreadsheets leave behind. */
  readonly records: AsyncGenerator<CsvRecord>;
}

const HEAD_LENGTH = 1 << 16;
/** Without a limit, a quote that is not closed would read the whole file into memory. */
const MAX_RECORD_BYTES = 16 << 20;
const LINE_BREAK = /\r\n|\r|\n/g;
/** Excel takes the separator from such a first line. */
const SEPARATOR_LINE = /^"?sep=(.)"?$/i;

/** Throws a `ShellError`, and so do the records. */
export async function withCsvFile(
  options: ImportOptions,
  fitsTable: FitsTable,
  use: (csv: CsvFile) => Promise<void>,
): Promise<void> {
  const text = textOf(options.file, options.encoding);
  try {
    let head = await filled("", text);
    const declared = SEPARATOR_LINE.exec(head.split(LINE_BREAK, 1)[0]!)?.[1];
    const skipped = Math.max(options.skip, declared === undefined ? 0 : 1);
    for (let line = 0; line < skipped && head !== ""; line += 1)
      head = await filled(head.replace(/^[^\r\n]*\r?\n?/, ""), text);
    async function* rest(): AsyncGenerator<string> {
      yield head;
      yield* text;
    }
    const separator =
      options.separator ?? declared ?? separatorIn(options.file, head, head.length < HEAD_LENGTH, fitsTable);
    await use({ separator, records: recordsIn(rest(), separator, options.file, skipped + 1) });
  } finally {
    await text.return(undefined);
  }
}

async function filled(start: string, text: AsyncIterator<string>): Promise<string> {
  let head = start;
  while (head.length < HEAD_LENGTH) {
    const next = await text.next();
    if (next.done === true) break;
    head += next.value;
  }
  return head;
}

async function* recordsIn(
  text: AsyncIterable<string>,
  delimiter: string,
  file: string,
  firstLine: number,
): AsyncGenerator<CsvRecord> {
  let nextLine = firstLine;
  const options: Options<CsvRecord, CsvRecord["fields"]> = {
    delimiter,
    record_delimiter: ["\r\n", "\n", "\r"],
    relax_column_count: true,
    max_record_size: MAX_RECORD_BYTES,
    cast: (value, { quoting }) => (value === "" && !quoting ? null : value),
    on_record(fields) {
      const line = nextLine;
      // The parser's own count takes a quoted CRLF for two lines.
      nextLine += fields.reduce((sum, field) => sum + (field?.match(LINE_BREAK)?.length ?? 0), 1);
      return fields.every((field) => field === null || /^\s+$/.test(field)) ? null : { fields, line };
    },
  };
  try {
    // An error of the file destroys the parser, and so arrives here.
    yield* pipeline(text, parse(options as unknown as Options), () => {});
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    const cause =
      error.code === "CSV_MAX_RECORD_SIZE"
        ? "the row has more than 16 MiB: look for a quote that is not closed"
        : 'a quote is misplaced or not closed: enclose a field that contains " in quotes and write each " twice, or try another --separator';
    throw atLine(file, nextLine, cause);
  }
}

export function atLine(file: string, line: number, cause: string, code?: string): ShellError {
  return new ShellError(`${file}, line ${line}: ${cause}`, code);
}

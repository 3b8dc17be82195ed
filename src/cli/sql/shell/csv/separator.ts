// Finds the separator of a CSV file. Rule: if the first row has several, the table or the other rows must decide.
import { ShellError } from "../answers.js";

const SEPARATORS = [",", ";", "\t", "|"];
const SAMPLE_ROWS = 100;

/** Whether the table can take a file whose first row has these fields. */
export type FitsTable = (fields: readonly string[]) => boolean;

/** `head` is the beginning of the file, or all of it. Throws a `ShellError`. */
export function separatorIn(file: string, head: string, isWhole: boolean, fitsTable: FitsTable): string {
  const rows = head.match(/(?:"[^"]*"|[^"\r\n])+/g)?.filter((row) => /[^\s,;|]/.test(row)) ?? [];
  // The last one may be cut short.
  const [first = "", ...others] = rows.slice(
    0,
    isWhole ? SAMPLE_ROWS : Math.min(SAMPLE_ROWS, rows.length - 1) || 1,
  );
  const candidates = SEPARATORS.filter((separator) => fieldsOf(first, separator).length > 1);
  if (candidates.length <= 1) return candidates[0] ?? ",";
  const isRegular = (separator: string): boolean => {
    const width = fieldsOf(first, separator).length;
    return [first, ...others].every((row) => {
      const fields = fieldsOf(row, separator);
      return fields.length === width && fields.every((field) => /^(?:"[^"]*")+$|^[^"]*$/.test(field));
    });
  };
  const fitting = candidates.filter((separator) => fitsTable(fieldsOf(first, separator).map(withoutQuotes)));
  const left = fitting.length === 1 ? fitting : (fitting.length > 0 ? fitting : candidates).filter(isRegular);
  if (left.length === 1) return left[0]!;
  const names = candidates.map((separator) => (separator === "\t" ? "tab" : `"${separator}"`));
  throw new ShellError(`${file} could be separated by ${names.join(" or ")}: say which, with --separator`);
}

function fieldsOf(row: string, separator: string): string[] {
  const fields = [""];
  let isQuoted = false;
  for (const char of row) {
    if (char === '"') isQuoted = !isQuoted;
    if (char === separator && !isQuoted) fields.push("");
    else fields[fields.length - 1] += char;
  }
  return fields;
}

function withoutQuotes(field: string): string {
  return field.startsWith('"') ? field.slice(1, -1).replaceAll('""', '"') : field;
}

// Turns a field into a value for its column. SQLite would store "1,5" or "31/12/2027" as text in any column, and sums
// and comparisons would silently be wrong. Rule: a field that does not clearly fit the declared type is refused.
import { ShellError } from "../answers.js";
import { literal } from "../literals.js";
import type { ImportOptions } from "./options.js";

export interface Column {
  readonly name: string;
  /** As it was declared. */
  readonly type: string;
  readonly isNotNull: boolean;
  readonly isGenerated: boolean;
}

/** Returns an SQL literal, or throws a `ShellError`. */
export type Convert = (field: string | null) => string;

type Decimal = ImportOptions["decimal"];

const NUMBER = /^[+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?$/i;
const GROUPED = /^[+-]?[1-9]\d{0,2}(?:[,'’\s]\d{3})+(?:\.\d+)?$/;
const MAYBE_THOUSANDS = /^[+-]?[1-9]\d{0,2}\.\d{3}$/;
/** How spreadsheets show a long number, whose other digits are then lost. */
const ROUNDED = /E\+\d+$/;
/** Since 1970, or a Julian day. A shorter number is a spreadsheet's own count of days. */
const TIMESTAMP = /^(?:0|-?\d{7,}(?:\.\d+)?)$/;
const ISO_TIME =
  /^(?:\d{4}-\d\d-\d\d|(?:\d{4}-\d\d-\d\d[T ])?\d\d:\d\d(?::\d\d(?:\.\d+)?)? ?(?:Z|[+-]\d\d(?::?\d\d)?)?)$/;

export function converterFor(
  { name, type, isNotNull }: Column,
  decimal: Decimal,
  separator: string,
): Convert {
  const strictly =
    (convert: (text: string) => string | null, expected: string): Convert =>
    (field) => {
      const text = field?.trim() ?? "";
      const value = text === "" ? "NULL" : convert(text);
      if (value !== null) return value;
      throw new ShellError(
        `${name} is ${JSON.stringify(text.slice(0, 50))}, but its type ${type} needs ${expected}`,
      );
    };
  const isInteger = /INT(?:EGER|\d*)\b/i.test(type) && !/POINT/i.test(type);
  if (isInteger || /REAL|FLOA|DOUB|NUM(?:ERIC|BER)|DECIMAL|BOOL/i.test(type)) {
    const advice =
      decimal === undefined ? ". For 1.234,5 add --decimal comma, and for 1,234.5 --decimal point" : "";
    return strictly(
      (text) => (isInteger && ROUNDED.test(text) ? null : numberIn(text, decimal, separator)),
      `a plain number with all its digits${advice}`,
    );
  }
  if (/DATE|TIME/i.test(type))
    return strictly(
      (text) => (ISO_TIME.test(text) || TIMESTAMP.test(text) ? literal(text) : null),
      "the form 2027-01-31 or 2027-01-31 14:02:59: give the cells that format",
    );
  if (/BLOB/i.test(type)) {
    const fromHex = strictly(
      (text) => (text.length % 2 === 0 && /^[\da-f]+$/i.test(text) ? `X'${text}'` : null),
      "hex digits",
    );
    return (field) => (field === "" ? "X''" : fromHex(field));
  }
  return (field) => literal(field ?? (isNotNull ? "" : null));
}

function numberIn(text: string, decimal: Decimal, separator: string): string | null {
  if (/^(?:true|false)$/i.test(text)) return /^t/i.test(text) ? "1" : "0";
  // Spreadsheets choose another separator where the comma is the decimal mark.
  if (decimal === undefined)
    return NUMBER.test(text) && (separator === "," || !MAYBE_THOUSANDS.test(text)) ? text : null;
  const withPoint = decimal === "point" ? text : text.replace(/[.,]/g, (mark) => (mark === "," ? "." : ","));
  if (GROUPED.test(withPoint)) return withPoint.replace(/[^\d.-]/g, "");
  return NUMBER.test(withPoint) ? withPoint : null;
}

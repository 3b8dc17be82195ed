// Turns a field into a value for its column. SQLite would store "1,5" or "31/12/2027" as text in any column, and sums
// and comparisons would silently be wrong. Rule: a field that does not clearly fit the declared type is refused.

import { ShellError } from "../answers.js";
import { literal } from "../literals.js";
import { fitsFloat, isExact, isPrintedAlike, NUMBER, numberIn } from "./numbers.js";
import type { ImportOptions } from "./options.js";
import { timeIn } from "./times.js";

export interface Column {
  readonly name: string;
  /** As it was declared. */
  readonly type: string;
  readonly isNotNull: boolean;
  readonly isGenerated: boolean;
  /** Whether its table is STRICT. */
  readonly isStrict: boolean;
}

/** Returns an SQL literal, or throws a `ShellError`. */
export type Convert = (field: string | null) => string;

type Decimal = ImportOptions["decimal"];

/** How spreadsheets show a long number, whose other digits are then lost. */
const ROUNDED = /E\+\d+$/;
const FLOAT_TYPE = /REAL|FLOA|DOUB/i;
/** In a column of any other type, such as UUID or STRING, SQLite turns a text that looks like a number into one. */
const KEEPS_TEXT = /^$|CHAR|CLOB|TEXT/i;

export function converterFor(
  { name, type, isNotNull, isStrict }: Column,
  decimal: Decimal,
  separator: string,
): Convert {
  const refusal = (text: string, cause: string): ShellError =>
    new ShellError(`${name} is ${JSON.stringify(text.slice(0, 50))}, but its type ${type} ${cause}`);
  const strictly =
    (convert: (text: string) => string | null, expected: string): Convert =>
    (field) => {
      const text = field?.trim() ?? "";
      const value = text === "" ? "NULL" : convert(text);
      if (value === null) throw refusal(text, `needs ${expected}`);
      return value;
    };
  const isInteger = /INT(?:EGER|\d*)\b/i.test(type) && !/POINT/i.test(type);
  if (isInteger || FLOAT_TYPE.test(type) || /NUM(?:ERIC|BER)|DECIMAL|\bDEC\b|BOOL/i.test(type)) {
    const advice =
      decimal === undefined ? ". For 1.234,5 add --decimal comma, and for 1,234.5 --decimal point" : "";
    // PostgreSQL writes t and f.
    const truth = /BOOL/i.test(type) ? /^(?:true|false|t|f)$/i : /^(?:true|false)$/i;
    const fits = FLOAT_TYPE.test(type) ? fitsFloat : isExact;
    return strictly((text) => {
      if (truth.test(text)) return /^t/i.test(text) ? "1" : "0";
      const number = isInteger && ROUNDED.test(text) ? null : numberIn(text, decimal, separator);
      if (number === null || fits(number)) return number;
      throw refusal(text, "cannot keep so many digits: use a TEXT column, or round the number");
    }, `a plain number with all its digits${advice}`);
  }
  if (/DATE|TIME/i.test(type)) {
    const needsDate = /DATE|STAMP/i.test(type);
    return strictly((text) => {
      const time = timeIn(text, needsDate);
      return time && literal(time);
    }, "the form 2027-01-31 or 2027-01-31 14:02:59, with a day and a time that exist: give the cells that format");
  }
  if (/BLOB/i.test(type)) {
    const fromHex = strictly(
      (text) => (text.length % 2 === 0 && /^[\da-f]+$/i.test(text) ? `X'${text}'` : null),
      "hex digits",
    );
    return (field) => (field === "" ? "X''" : fromHex(field));
  }
  const keepsText = KEEPS_TEXT.test(type) || (isStrict && /^ANY$/i.test(type));
  // An amount is meant as a number, so 12.50 may read back as 12.5.
  const readsBack = /MONEY|CURRENCY/i.test(type) ? isExact : isPrintedAlike;
  return (field) => {
    const text = field?.trim() ?? "";
    if (!keepsText && NUMBER.test(text) && !readsBack(text))
      throw refusal(text, "makes SQLite store that as a number, which reads differently: use a TEXT column");
    return literal(field ?? (isNotNull ? "" : null));
  };
}

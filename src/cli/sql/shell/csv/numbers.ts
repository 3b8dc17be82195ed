// Reads the numbers in a CSV file, and tells whether SQLite would keep all their digits.
import type { ImportOptions } from "./options.js";

export const NUMBER = /^[+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?$/i;
const WHOLE = /^[+-]?\d+$/;
const GROUPED = /^[+-]?[1-9]\d{0,2}(?:[,'’\s]\d{3})+(?:\.\d+)?$/;
const MAYBE_THOUSANDS = /^[+-]?[1-9]\d{0,2}\.\d{3}$/;
/** As `--csv` prints it. */
const INFINITY = /^-?9e999$/;
/** Of `toExponential`. */
const MAX_DIGITS = 100;

/** Returns it as SQL writes it, or null if it is no number, or could be either of two. */
export function numberIn(text: string, decimal: ImportOptions["decimal"], separator: string): string | null {
  // Spreadsheets choose another separator where the comma is the decimal mark.
  if (decimal === undefined)
    return NUMBER.test(text) && (separator === "," || !MAYBE_THOUSANDS.test(text)) ? text : null;
  const withPoint = decimal === "point" ? text : text.replace(/[.,]/g, (mark) => (mark === "," ? "." : ","));
  if (GROUPED.test(withPoint)) return withPoint.replace(/[^\d.-]/g, "");
  return NUMBER.test(withPoint) ? withPoint : null;
}

/** Whether a column that has both integers and floats would keep this number. */
export function isExact(number: string): boolean {
  if (!WHOLE.test(number)) return isExactFloat(number);
  const value = BigInt(number);
  return BigInt.asIntN(64, value) === value;
}

/** Whether the number would read back as this very text, unlike `007`, `1.10` or `1e3`. */
export function isPrintedAlike(number: string): boolean {
  const printed = WHOLE.test(number) ? BigInt(number) : Number(number);
  return isExact(number) && !/e/i.test(number) && String(printed) === number;
}

/** A float may round a fraction, since that is what its type is for. But the digits of a whole number may be a code. */
export function fitsFloat(number: string): boolean {
  return WHOLE.test(number) ? isExactFloat(number) : Number.isFinite(Number(number)) || INFINITY.test(number);
}

function isExactFloat(number: string): boolean {
  const digits = digitsOf(number);
  if (digits === "" || INFINITY.test(number)) return true;
  const value = Number(number);
  if (!Number.isFinite(value) || digits.length > MAX_DIGITS) return false;
  // The shortest digits that give this float need not be the nearest ones.
  return [value.toExponential(), value.toExponential(digits.length - 1)].map(digitsOf).includes(digits);
}

/** The significant ones. */
function digitsOf(number: string): string {
  return number
    .replace(/e.*/i, "")
    .replace(/\D/g, "")
    .replace(/^0+|0+$/g, "");
}

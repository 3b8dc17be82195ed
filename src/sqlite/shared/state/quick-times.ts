// The most common uses of SQLite's time functions, computed here. Asking a second connection takes ten times as long.
import type { StoredValue } from "../../../sql/queries/stored-value.js";

/** Only what every version of SQLite reads in the same way, and as it is written. */
const TIME =
  /^[12]\d{3}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01])(?:[ T](?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d(?:\.\d{3})?Z?)?$/;
const DAYS_IN_MONTH = [31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
/** Of the year 2286. */
const MOST_SECONDS = 10_000_000_000n;
/** Where each field of `strftime` is in such a time. */
const FIELDS: Readonly<Record<string, readonly [number, number]>> = {
  Y: [0, 4],
  m: [5, 7],
  d: [8, 10],
  F: [0, 10],
  H: [11, 13],
  M: [14, 16],
  S: [17, 19],
  T: [11, 19],
};
const FORMAT = /^(?:%[YmdFHMST]|[-:/. T])+$/;

/** `at`: the position of the time among the `values`. Undefined if SQLite must be asked. */
export function quickTime(
  name: string,
  at: number,
  values: readonly StoredValue[],
): string | bigint | undefined {
  const text = timeIn(values, at);
  if (text === undefined) return undefined;
  if (name === "date") return text.slice(0, 10);
  const time = text.length === 10 ? `${text} 00:00:00` : text;
  if (name === "time") return time.slice(11, 19);
  if (name === "datetime") return `${time.slice(0, 10)} ${time.slice(11, 19)}`;
  if (name === "unixepoch") return BigInt(Date.parse(`${time.slice(0, 10)}T${time.slice(11, 19)}Z`) / 1000);
  const [format] = values;
  if (name !== "strftime" || typeof format !== "string" || !FORMAT.test(format)) return undefined;
  return format.replace(/%(.)/g, (_, field: string) => time.slice(...FIELDS[field]!));
}

function timeIn(values: readonly StoredValue[], at: number): string | undefined {
  const value = values[at];
  if (typeof value === "bigint") {
    const isSeconds =
      values.length === at + 2 && values[at + 1] === "unixepoch" && value >= 0n && value < MOST_SECONDS;
    return isSeconds ? new Date(Number(value) * 1000).toISOString() : undefined;
  }
  if (typeof value !== "string" || values.length !== at + 1 || !TIME.test(value)) return undefined;
  const numberAt = (i: number): number => 10 * (value.charCodeAt(i) - 48) + value.charCodeAt(i + 1) - 48;
  return numberAt(8) <= DAYS_IN_MONTH[numberAt(5) - 1]! ? value : undefined;
}

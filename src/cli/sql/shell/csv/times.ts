// Reads the dates and times in a CSV file. Rule: it accepts only what SQLite's functions read as the same moment.
import { isExact } from "./numbers.js";

const DATE = /^(\d{4})-(\d\d)-(\d\d)(?:$|[T ](?=.))/;
const TIME =
  /^(?<clock>(?:[01]\d|2[0-3]):[0-5]\d(?::[0-5]\d(?:\.\d+)?)?|24:00(?::00)?)(?<zone> ?Z| ?(?<hours>[+-](?:0\d|1[0-4]))(?::?(?<minutes>[0-5]\d))?)?$/;
/** Since 1970, or a Julian day. A shorter number is a spreadsheet's own count of days. */
const TIMESTAMP = /^(?:0|-?\d{7,}(?:\.\d+)?)$/;
/** Dates without dashes, such as 20270131140259, 31012027 and, from a spreadsheet, 1022027. */
const YEAR_FIRST = /^((?:19|20)\d\d)(\d\d)(\d\d)(?:\d{4}|\d{6})?(?:\.\d+)?$/;
const YEAR_LAST = /^(\d\d?)(\d\d)((?:19|20)\d\d)(?:\.0+)?$/;

/** Returns the text to store, or null. */
export function timeIn(text: string, needsDate: boolean): string | null {
  if (TIMESTAMP.test(text)) return isCompactDate(text) || !isExact(text.split(".")[0]!) ? null : text;
  const [date = "", year, month, day] = DATE.exec(text) ?? [];
  if (date === "" ? needsDate : !isDate(year, month, day)) return null;
  if (date === text) return text;
  const { clock, hours, minutes = "00" } = TIME.exec(text.slice(date.length))?.groups ?? {};
  if (clock === undefined) return null;
  // SQLite reads neither PostgreSQL's +01 nor +0100.
  return hours === undefined || text.endsWith(`${hours}:${minutes}`)
    ? text
    : `${date}${clock}${hours}:${minutes}`;
}

function isCompactDate(text: string): boolean {
  const [, year, month, day] = YEAR_FIRST.exec(text) ?? [];
  const [, first, second, last] = YEAR_LAST.exec(text) ?? [];
  return isDate(year, month, day) || isDate(last, first, second) || isDate(last, second, first);
}

function isDate(year: string | undefined, month: string | undefined, day: string | undefined): boolean {
  const date = new Date(0);
  date.setUTCFullYear(Number(year), Number(month) - 1, Number(day));
  return date.getUTCMonth() === Number(month) - 1 && date.getUTCDate() === Number(day);
}

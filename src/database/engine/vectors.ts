// libSQL's vectors of 32-bit floats: their bytes, their text and their distances, with its errors as `SqlError`.
// Rule: a result never changes from one release to the next, because an index may have stored it.
import type { SqlError } from "../../sql/queries/sql-error.js";
import { Code, sqliteError } from "./codes.js";

/** Little-endian floats, which need not be aligned. */
export type Vector = DataView;

const FLOAT_BYTES = 4;
const MOST_DIMENSIONS = 65_536;
/** libSQL accepts one more than its error says. */
const LONGEST_NUMBER = 1025;
const SHOWN_DIGITS = 6;
const SPACES = /[ \t\n\v\f\r]+/g;
const NUMBER = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
const FLOAT32_TYPE = 1;
const LAST_TYPE = 6;
const { fround } = Math;

export function badVector(reason: string): SqlError {
  return sqliteError(Code.ERROR, `vector: ${reason}`);
}

/** Returns the bytes. As in libSQL, spaces are ignored even within a number. */
export function parseVector(spaced: string): Uint8Array {
  const text = spaced.replace(SPACES, "");
  if (!text.startsWith("[")) throw badVector("must start with '['");
  const end = text.indexOf("]");
  const items = end === 1 ? [] : text.slice(1, end < 0 ? undefined : end).split(",", MOST_DIMENSIONS + 1);
  const bytes = Buffer.alloc(FLOAT_BYTES * items.length);
  for (const [index, item] of items.entries()) {
    if (item.length > LONGEST_NUMBER)
      throw badVector(`float string length exceeded 1024 characters: '${item.slice(0, LONGEST_NUMBER)}'`);
    if (end < 0 && index === items.length - 1) throw badVector("must end with ']'");
    if (!NUMBER.test(item)) throw badVector(`invalid float at position ${index}: '${item}'`);
    if (index === MOST_DIMENSIONS) throw badVector(`max size exceeded ${MOST_DIMENSIONS}`);
    bytes.writeFloatLE(Number(item), FLOAT_BYTES * index);
  }
  if (end < text.length - 1) throw badVector("non-space symbols after closing ']' are forbidden");
  return bytes;
}

/** How many bytes of a blob are floats. If its length is odd, the last byte names their type. */
export function floatBytesOf(length: number, lastByte: number): number {
  const hasType = length % 2 === 1;
  if (hasType && (lastByte === 0 || lastByte > LAST_TYPE))
    throw badVector(`unexpected binary type: ${lastByte}`);
  if (hasType && lastByte !== FLOAT32_TYPE)
    throw badVector("only 32-bit floats are supported: convert this value with vector32() in libSQL");
  const bytes = hasType ? length - 1 : length;
  const dimensions = Math.floor(bytes / FLOAT_BYTES);
  if (bytes % FLOAT_BYTES !== 0)
    throw badVector(
      hasType
        ? `float32 vector blob length must be divisible by 4 (excluding optional 'type'-byte): length=${bytes}`
        : `unexpected data part size: type=1, dims=${dimensions}, ${bytes} != ${FLOAT_BYTES * dimensions}`,
    );
  if (dimensions > MOST_DIMENSIONS) throw badVector(`max size exceeded: ${dimensions} > ${MOST_DIMENSIONS}`);
  return bytes;
}

export function formatVector(vector: Vector): string {
  const items: string[] = [];
  for (let at = 0; at < vector.byteLength; at += FLOAT_BYTES)
    items.push(formatFloat(vector.getFloat32(at, true)));
  return `[${items.join(",")}]`;
}

/** As SQLite's `%g` does. */
function formatFloat(value: number): string {
  if (!Number.isFinite(value)) return String(value).replace("Infinity", "Inf");
  const rounded = Number(value.toPrecision(SHOWN_DIGITS));
  const size = Math.abs(rounded);
  if (size === 0 || (size >= 1e-4 && size < 10 ** SHOWN_DIGITS)) return String(rounded);
  return rounded.toExponential().replace(/(?<=e.)\d$/, "0$&");
}

/** NaN if either has only zeros. Here and below, each step is rounded to 32 bits, which gives libSQL's last digits. */
export function cosineDistance(a: Vector, b: Vector): number {
  const bytes = commonBytes(a, b);
  let product = 0;
  let squaresOfA = 0;
  let squaresOfB = 0;
  for (let at = 0; at < bytes; at += FLOAT_BYTES) {
    const x = a.getFloat32(at, true);
    const y = b.getFloat32(at, true);
    product = fround(product + fround(x * y));
    squaresOfA = fround(squaresOfA + fround(x * x));
    squaresOfB = fround(squaresOfB + fround(y * y));
  }
  return fround(1 - product / Math.sqrt(fround(squaresOfA * squaresOfB)));
}

export function euclideanDistance(a: Vector, b: Vector): number {
  const bytes = commonBytes(a, b);
  let squares = 0;
  for (let at = 0; at < bytes; at += FLOAT_BYTES) {
    const difference = fround(a.getFloat32(at, true) - b.getFloat32(at, true));
    squares = fround(squares + fround(difference * difference));
  }
  return fround(Math.sqrt(squares));
}

function commonBytes({ byteLength: a }: Vector, { byteLength: b }: Vector): number {
  if (a === b) return a;
  throw sqliteError(
    Code.ERROR,
    `vector_distance: vectors must have the same length: ${a / FLOAT_BYTES} != ${b / FLOAT_BYTES}`,
  );
}

// Parses a request as strictly as Go's protojson does. `JSON.parse` rounds integers above 2^53, and @bufbuild/protobuf
// guesses at malformed numbers and base64, so a request could otherwise be stored changed.
import { type DescField, type DescMessage, type JsonValue, ScalarType } from "@bufbuild/protobuf";

/** Of messages in messages. A transaction takes two levels, and may be nested 128 deep. */
export const MAX_JSON_DEPTH = 512;

/** In valid JSON: a string, with its colon if it is a name, or a number. */
const TOKEN = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|-?\d[\d.eE+-]*/g;
const NUMBER = /^(-?)(0|[1-9]\d*)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/;
const LONE_SURROGATE = /\p{Surrogate}/u;
/** Of 2^64. */
const MAX_DIGITS = 20;

/** Returns the known fields, with 64-bit integers as decimal strings. Throws an error that says what is wrong. */
export function parseRequest(type: DescMessage, text: string): JsonValue {
  JSON.parse(text);
  // Each number is replaced by its index here, and each name is made unique, so that parsing loses nothing.
  const numbers: string[] = [];
  const marked = text.replace(TOKEN, (token, string: string | undefined, colon: unknown, at: number) => {
    if (string === undefined) return String(numbers.push(token) - 1);
    if (string.includes("\\u") && LONE_SURROGATE.test(JSON.parse(string))) {
      throw new Error(`the string at position ${at} is not valid Unicode`);
    }
    return colon === undefined ? token : `"${at} ${token.slice(1)}`;
  });
  return messageOf(type, JSON.parse(marked), numbers, 1);
}

function messageOf(type: DescMessage, json: JsonValue, numbers: readonly string[], depth: number): JsonValue {
  if (json === null || typeof json !== "object" || Array.isArray(json)) {
    throw new Error(`${type.typeName} must be a JSON object`);
  }
  if (depth > MAX_JSON_DEPTH) throw new Error(`the request is nested more than ${MAX_JSON_DEPTH} deep`);
  const message: Record<string, JsonValue> = {};
  const given = new Set<DescField>();
  for (const [marked, value] of Object.entries(json)) {
    const name = marked.slice(marked.indexOf(" ") + 1);
    const field = type.fields.find((each) => each.name === name || each.jsonName === name);
    if (field === undefined) continue;
    if (given.has(field)) throw new Error(`${field} is given twice`);
    given.add(field);
    // A null field is unset, so it does not conflict with another field of the same oneof.
    if (value === null) continue;
    const convert = (one: JsonValue): JsonValue => {
      if (one === null) return null;
      if (field.message !== undefined) return messageOf(field.message, one, numbers, depth + 1);
      return scalarOf(field, one, typeof one === "number" ? numbers[one]! : null);
    };
    message[field.name] =
      field.fieldKind === "list" && Array.isArray(value) ? value.map(convert) : convert(value);
  }
  return message;
}

/** `literal`: the number as it was written, if the value is one. Wrong types and ranges are left to the caller. */
function scalarOf(field: DescField, value: JsonValue, literal: string | null): JsonValue {
  const isLong = field.scalar === ScalarType.INT64 || field.scalar === ScalarType.UINT64;
  const text = literal ?? (isLong && typeof value === "string" ? value : null);
  if (text !== null) {
    const integer = integerOf(text);
    if (integer === null) throw new Error(`${field}: "${text.slice(0, 40)}" is not a 64-bit integer`);
    return isLong ? integer : Number(integer);
  }
  if (field.scalar === ScalarType.BYTES && typeof value === "string" && !isBase64(value)) {
    throw new Error(`${field} is not valid base64`);
  }
  return value;
}

/** The digits of a whole number, which may be written like 1.5e3. Null for anything else, or if there are too many. */
function integerOf(text: string): string | null {
  const [, sign, whole, fraction = "", exponent = "0"] = NUMBER.exec(text) ?? [];
  if (whole === undefined) return null;
  const digits = (whole + fraction).replace(/^0+/, "");
  if (digits === "") return "0";
  const length = digits.length - fraction.length + Number(exponent);
  if (length < 1 || length > MAX_DIGITS || /[1-9]/.test(digits.slice(length))) return null;
  return sign + digits.slice(0, length).padEnd(length, "0");
}

/** One of the two alphabets, with all of its padding or none. As in Go, line breaks count only for that choice. */
function isBase64(text: string): boolean {
  const letters = text.replace(/[\r\n]+/g, "");
  const alphabet = /[-_]/.test(letters) ? /^[\w-]*={0,2}$/ : /^[A-Za-z\d+/]*={0,2}$/;
  if (!alphabet.test(letters)) return false;
  return text.length % 4 === 0
    ? letters.length % 4 === 0
    : !letters.endsWith("=") && letters.length % 4 !== 1;
}

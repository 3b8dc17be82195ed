// Writes a value as JavaScript, for messages and for calls to paste.
import { describeKind, isPlain } from "../library/machine/plain.js";

const NAME = /^[\p{L}_$][\p{L}\p{N}_$]*$/u;

/** Values that have no literal are described in a comment. */
export function literalOf(value: unknown): string {
  return write(value, new Set());
}

function write(value: unknown, outer: Set<object>): string {
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value === "bigint") return `${value}n`;
  if (Object.is(value, -0)) return "-0";
  if (typeof value === "function" || typeof value === "symbol") return `/* ${describeKind(value)} */`;
  if (typeof value !== "object" || value === null) return String(value);
  if (outer.has(value)) return "/* itself */";
  outer.add(value);
  const text = writeObject(value, (part) => write(part, outer));
  outer.delete(value);
  return text;
}

function writeObject(value: object, write: (part: unknown) => string): string {
  const list = (parts: Iterable<unknown>): string => `[${Array.from(parts, write).join(", ")}]`;
  if (Array.isArray(value)) return list(value);
  if (value instanceof Date) return `new Date(${value.getTime()})`;
  if (value instanceof Map) return `new Map(${list(value)})`;
  if (value instanceof Set) return `new Set(${list(value)})`;
  if (value instanceof Uint8Array) return `Uint8Array.of(${value.join(", ")})`;
  if (!isPlain(value)) return `/* ${describeKind(value)} */`;
  const fields = Object.entries(value).map(
    ([key, part]) => `${NAME.test(key) ? key : JSON.stringify(key)}: ${write(part)}`,
  );
  return fields.length === 0 ? "{}" : `{ ${fields.join(", ")} }`;
}

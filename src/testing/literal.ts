// Writes a value as JavaScript, for messages and for calls to paste.
import { describeKind, isPlain } from "../library/machine/plain.js";

const NAME = /^[\p{L}_$][\p{L}\p{N}_$]*$/u;

/** After this much text, objects that have been written are not written again: they may be shared very often. */
const MOST_REPEATED = 100_000;

/** Values that have no literal are described in a comment. */
export function literalOf(whole: unknown): string {
  const outer = new Set<object>();
  const written = new Set<object>();
  let repeated = 0;
  const write = (value: unknown): string => {
    if (typeof value === "string") return JSON.stringify(value);
    if (typeof value === "bigint") return `${value}n`;
    if (Object.is(value, -0)) return "-0";
    if (typeof value === "function" || typeof value === "symbol") return `/* ${describeKind(value)} */`;
    if (typeof value !== "object" || value === null) return String(value);
    if (outer.has(value)) return "/* itself */";
    const isRepeated = written.has(value);
    if (isRepeated && repeated > MOST_REPEATED) return "/* as before */";
    outer.add(value);
    const text = writeObject(value, write);
    outer.delete(value);
    written.add(value);
    if (isRepeated) repeated += text.length;
    return text;
  };
  return write(whole);
}

function writeObject(value: object, write: (part: unknown) => string): string {
  const list = (parts: Iterable<unknown>): string => `[${Array.from(parts, write).join(", ")}]`;
  if (Array.isArray(value)) return list(value);
  if (value instanceof Date) return `new Date(${value.getTime()})`;
  if (value instanceof Map) return `new Map(${list(value)})`;
  if (value instanceof Set) return `new Set(${list(value)})`;
  if (Buffer.isBuffer(value)) return `Buffer.from([${value.join(", ")}])`;
  if (value instanceof Uint8Array) return `Uint8Array.of(${value.join(", ")})`;
  if (!isPlain(value)) return `/* ${describeKind(value)} */`;
  const fields = Object.entries(value).map(
    ([key, part]) => `${NAME.test(key) ? key : JSON.stringify(key)}: ${write(part)}`,
  );
  return fields.length === 0 ? "{}" : `{ ${fields.join(", ")} }`;
}

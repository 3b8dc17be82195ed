// Rejects values that JSON would silently change.
import { describeKey, describeKind, isPlain } from "./plain.js";

/** An object or array around the checked value, and the key that leads to it from there. */
interface Outer {
  readonly value: object;
  key: string | number;
  readonly outer: Outer | null;
}

/**
 * Throws a `TypeError` that names the first value in `value` that is not JSON. Fields may be `undefined`. `root` is the
 * name of `value`, and `subject` what it is.
 */
export function checkJson(value: unknown, root: string, subject: string): void {
  const wrong = problemIn(value, null);
  if (wrong !== null) throw new TypeError(`${root}${wrong}, but ${subject} must be JSON`);
}

/** For example, `.until is a Date`. */
function problemIn(value: unknown, outer: Outer | null): string | null {
  switch (typeof value) {
    case "string":
    case "boolean":
      return null;
    case "number":
      return Number.isFinite(value) ? null : `${pathOf(outer)} is ${value}`;
    case "undefined":
      return `${pathOf(outer)} is undefined`;
    case "object":
      return value === null ? null : problemInside(value, outer);
    default:
      return `${pathOf(outer)} is ${describeKind(value)}`;
  }
}

function problemInside(value: object, outer: Outer | null): string | null {
  for (let each = outer; each !== null; each = each.outer) {
    if (each.value === value) return `${pathOf(outer)} contains itself`;
  }
  const inside: Outer = { value, key: 0, outer };
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i += 1) {
      inside.key = i;
      const wrong = problemIn(value[i], inside);
      if (wrong !== null) return wrong;
    }
    return null;
  }
  if (!isPlain(value)) return `${pathOf(outer)} is ${describeKind(value)}`;
  for (const key of Object.keys(value)) {
    const part = (value as Record<string, unknown>)[key];
    if (part === undefined) continue;
    inside.key = key;
    const wrong = problemIn(part, inside);
    if (wrong !== null) return wrong;
  }
  return null;
}

function pathOf(outer: Outer | null): string {
  if (outer === null) return "";
  const { key } = outer;
  return pathOf(outer.outer) + (typeof key === "number" ? `[${key}]` : describeKey(key));
}

// Writes JSON like Go's encoding/json does for etcd's messages: no spaces, exact 64-bit numbers, bytes in base64, and
// no fields that are zero, empty or missing.

export type GoValue =
  string | number | bigint | boolean | Uint8Array | GoObject | Present | readonly GoValue[] | undefined;

/** A number that is written even if it is zero, like a pointer in Go. */
export class Present {
  readonly value: number;

  constructor(value: number) {
    this.value = value;
  }
}

export interface GoObject {
  readonly [field: string]: GoValue;
}

/** Go escapes these characters so that its JSON can be embedded in HTML and JavaScript. */
const ESCAPED = /[<>&\u2028\u2029]/g;

export function goString(text: string): string {
  return JSON.stringify(text).replace(
    ESCAPED,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

function isEmpty(value: GoValue): boolean {
  if (value === undefined || value === 0 || value === 0n || value === "" || value === false) return true;
  return (value instanceof Uint8Array || Array.isArray(value)) && value.length === 0;
}

/** Empty fields of an object are omitted, as with `omitempty`, but an empty object is written. */
export function goJson(value: GoValue): string {
  if (value === undefined) return "null";
  if (typeof value === "string") return goString(value);
  if (typeof value !== "object") return String(value);
  if (value instanceof Present) return String(value.value);
  if (value instanceof Uint8Array) return `"${Buffer.from(value).toString("base64")}"`;
  if (isList(value)) return `[${value.map(goJson).join(",")}]`;
  const fields = Object.entries(value)
    .filter(([, field]) => !isEmpty(field))
    .map(([name, field]) => `${goString(name)}:${goJson(field)}`);
  return `{${fields.join(",")}}`;
}

function isList(value: GoObject | readonly GoValue[]): value is readonly GoValue[] {
  return Array.isArray(value);
}

// Encodes header fields as header blocks (HPACK, RFC 7541), without the table that a connection could share. The same
// fields therefore give the same bytes on every connection, and a block that is sent often is encoded only once.
import { STATIC_COUNT, STATIC_NAMES, STATIC_VALUES } from "./static-table.js";

/** `fields`: name, value, name, value, ..., all latin1. */
export function encodeHeaders(fields: readonly string[]): Uint8Array {
  const bytes: number[] = [];
  for (let i = 0; i < fields.length; i += 2) {
    const name = fields[i]!;
    const value = fields[i + 1]!;
    const whole = indexOf(name, value);
    if (whole > 0) {
      putInteger(bytes, whole, 0x80, 0x7f);
      continue;
    }
    const index = Math.max(0, STATIC_NAMES.indexOf(name));
    putInteger(bytes, index, 0, 0x0f);
    if (index === 0) putText(bytes, name);
    putText(bytes, value);
  }
  return Uint8Array.from(bytes);
}

function indexOf(name: string, value: string): number {
  for (let index = 1; index <= STATIC_COUNT; index += 1) {
    if (STATIC_NAMES[index] === name && STATIC_VALUES[index] === value && value !== "") return index;
  }
  return 0;
}

function putInteger(bytes: number[], value: number, high: number, mask: number): void {
  if (value < mask) {
    bytes.push(high | value);
    return;
  }
  bytes.push(high | mask);
  let rest = value - mask;
  for (; rest >= 0x80; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80);
  bytes.push(rest);
}

function putText(bytes: number[], text: string): void {
  putInteger(bytes, text.length, 0, 0x7f);
  for (let i = 0; i < text.length; i += 1) bytes.push(text.charCodeAt(i) & 0xff);
}

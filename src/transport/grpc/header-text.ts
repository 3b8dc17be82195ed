// gRPC's text formats in header fields: status messages, timeouts and binary values.

import { bytesOfLatin1, latin1OfBytes } from "../../base/latin1.js";
import { decodeUtf8, encodeUtf8 } from "../../base/utf8.js";

/** Percent-encodes everything but printable ASCII, and the percent sign itself. */
export function encodeStatusText(text: string): string {
  if (/^[ -$&-~]*$/.test(text)) return text;
  let encoded = "";
  for (const byte of encodeUtf8(text)) {
    const isPlain = byte >= 0x20 && byte <= 0x7e && byte !== 0x25;
    encoded += isPlain ? String.fromCharCode(byte) : `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
  }
  return encoded;
}

/** Returns text that is not valid unchanged, because a malformed message must not hide the error. */
export function decodeStatusText(encoded: string): string {
  if (!encoded.includes("%")) return encoded;
  const latin1 = encoded.replace(/%([\da-f]{2})/gi, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
  return decodeUtf8(bytesOfLatin1(latin1)) ?? encoded;
}

const UNIT_MS: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};

/** Converts a `grpc-timeout` to milliseconds. Infinity if there is none, null if it is not valid. */
export function parseTimeout(text: string): number | null {
  if (text === "") return Number.POSITIVE_INFINITY;
  if (!/^\d{1,8}[HMSmun]$/.test(text)) return null;
  return Number(text.slice(0, -1)) * UNIT_MS[text.at(-1)!]!;
}

/** Rounds up, to the smallest unit that works, because at most eight digits are allowed. */
export function formatTimeout(ms: number): string {
  for (const unit of ["m", "S", "M"]) {
    const count = Math.max(1, Math.ceil(ms / UNIT_MS[unit]!));
    if (count < 1e8) return `${count}${unit}`;
  }
  return `${Math.min(99_999_999, Math.ceil(ms / UNIT_MS.H!))}H`;
}

const DIGITS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/** Base64 without padding, which is how header fields with names ending in `-bin` carry bytes. */
export function encodeBinary(bytes: Uint8Array): string {
  let text = "";
  for (let i = 0; i < bytes.length; i += 3) {
    const word = (bytes[i]! << 16) | ((bytes[i + 1] ?? 0) << 8) | (bytes[i + 2] ?? 0);
    const digits = Math.min(4, bytes.length - i + 1);
    for (let k = 0; k < digits; k += 1) text += DIGITS[(word >> (18 - 6 * k)) & 63]!;
  }
  return text;
}

/** Accepts base64 with or without padding. Returns null for anything else. */
export function decodeBinary(text: string): Uint8Array | null {
  const digits = text.replace(/={1,2}$/, "");
  if (!/^[A-Za-z0-9+/]*$/.test(digits) || digits.length % 4 === 1) return null;
  const bytes = new Uint8Array(Math.floor((digits.length * 3) / 4));
  for (let i = 0, bits = 0, word = 0, at = 0; i < digits.length; i += 1) {
    word = ((word << 6) | DIGITS.indexOf(digits[i]!)) & 0xffff;
    bits += 6;
    if (bits < 8) continue;
    bits -= 8;
    bytes[at++] = word >> bits;
  }
  return bytes;
}

/** Converts a metadata value to text. gRPC clients send UTF-8 as it is. */
export function textOfField(value: string): string {
  return decodeUtf8(bytesOfLatin1(value)) ?? value;
}

export function fieldOfText(text: string): string {
  return latin1OfBytes(encodeUtf8(text));
}

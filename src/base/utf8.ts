// UTF-8 through the platform's TextEncoder and TextDecoder, which exist in Node.js and in browsers. For long texts they
// are several times faster than any loop written here. They are declared by hand because the pure layers are compiled
// without the types of either platform.
import { latin1OfBytes } from "./latin1.js";

declare const TextEncoder: new () => { encode(text: string): Uint8Array };
declare const TextDecoder: new (
  label: "utf-8",
  options: { readonly fatal: boolean; readonly ignoreBOM: boolean },
) => { decode(bytes: Uint8Array): string };

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Up to this length, a loop is several times faster than the encoder if the text is ASCII. */
const SHORT_TEXT = 64;

/** Lone surrogates become U+FFFD. */
export function encodeUtf8(text: string): Uint8Array {
  return (text.length <= SHORT_TEXT ? shortAscii(text) : null) ?? encoder.encode(text);
}

function shortAscii(text: string): Uint8Array | null {
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i += 1) {
    const code = text.charCodeAt(i);
    if (code > 0x7f) return null;
    bytes[i] = code;
  }
  return bytes;
}

/**
 * V8 keeps arrays up to this length inside its heap. Decoding one, or making a view of it, first moves it out, which
 * takes ten times as long as copying it to `scratch`.
 */
const SHORT_BYTES = 64;
const scratch = new Uint8Array(SHORT_BYTES);
const scratchViews = Array.from({ length: SHORT_BYTES + 1 }, (_, length) => scratch.subarray(0, length));

function toDecode(bytes: Uint8Array, from: number): Uint8Array {
  if (bytes.length > SHORT_BYTES) return from === 0 ? bytes : bytes.subarray(from);
  let length = 0;
  for (let i = from; i < bytes.length; i += 1, length += 1) scratch[length] = bytes[i]!;
  return scratchViews[length]!;
}

function isAscii(bytes: Uint8Array, from: number): boolean {
  for (let i = from; i < bytes.length; i += 1) if (bytes[i]! > 0x7f) return false;
  return from <= bytes.length;
}

/** Returns the text after `from` bytes, including a byte order mark, or null if it is not valid UTF-8. */
export function decodeUtf8(bytes: Uint8Array, from = 0): string | null {
  if (bytes.length - from <= SHORT_TEXT && isAscii(bytes, from)) return latin1OfBytes(bytes, from);
  try {
    return decoder.decode(toDecode(bytes, from));
  } catch (error) {
    // Compare by name, not by class, because a test runner may give modules their own TypeError. Other errors, such as
    // a text that exceeds the longest possible string, say nothing about the bytes.
    if ((error as Error).name === "TypeError") return null;
    throw error;
  }
}

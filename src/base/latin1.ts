// Bytes as latin1 strings, with one character for each byte. Such strings sort like their bytes, as etcd sorts keys,
// and take only one byte of memory per character.

/** The number of arguments of a call is limited. */
const CHUNK = 4096;

export function latin1OfBytes(bytes: Uint8Array, from = 0, to = bytes.length): string {
  if (to - from <= CHUNK) return shortText(bytes, from, to);
  const parts: string[] = [];
  for (let at = from; at < to; at += CHUNK) parts.push(shortText(bytes, at, Math.min(to, at + CHUNK)));
  return parts.join("");
}

/** An array for each length up to `KEPT_LENGTH`, used again and again: keys are converted for every command. */
const KEPT_LENGTH = 64;
const kept = Array.from({ length: KEPT_LENGTH + 1 }, (_, length) => new Array<number>(length).fill(0));

/** Passing a plain array as arguments is several times faster than a typed array, and as fast as Node's Buffer. */
function shortText(bytes: Uint8Array, start: number, end: number): string {
  const length = end - start;
  const codes = length <= KEPT_LENGTH ? kept[length]! : new Array<number>(length);
  for (let i = 0; i < length; i += 1) codes[i] = bytes[start + i]!;
  return String.fromCharCode.apply(null, codes);
}

export function bytesOfLatin1(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i += 1) bytes[i] = text.charCodeAt(i);
  return bytes;
}

interface Platform {
  readonly Buffer?: {
    readonly prototype: Partial<
      Record<"latin1Write" | "utf8Write", (text: string, at: number, length: number) => number>
    >;
  };
}

/** Node.js copies a key of 40 bytes up to five times as fast as a loop does. */
const nativeWrite = (globalThis as Platform).Buffer?.prototype.latin1Write;
const NATIVE_FROM = 12;

/** There must be room for the text. */
export function writeLatin1(bytes: Uint8Array, at: number, text: string): void {
  if (nativeWrite !== undefined && text.length >= NATIVE_FROM) nativeWrite.call(bytes, text, at, text.length);
  else for (let i = 0; i < text.length; i += 1) bytes[at + i] = text.charCodeAt(i);
}

const nativeUtf8Write = (globalThis as Platform).Buffer?.prototype.utf8Write;
const NATIVE_ASCII_FROM = 24;
const LONGEST_CHARACTER = 4;

/**
 * Writes a text faster than a loop would, if it is long enough for that, and all ASCII. Returns whether it has. There
 * must be room for four more bytes, and all of that room may be overwritten.
 */
export function tryWritingAscii(bytes: Uint8Array, at: number, text: string): boolean {
  if (nativeUtf8Write === undefined || text.length < NATIVE_ASCII_FROM) return false;
  return nativeUtf8Write.call(bytes, text, at, text.length + LONGEST_CHARACTER) === text.length;
}

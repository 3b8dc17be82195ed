// Distinguishes TLS connections from plain ones.

const HANDSHAKE = 22;
const CLIENT_HELLO = 1;
const RECORD_HEADER = 5;
const ENOUGH = 9;

/** Null: more bytes are needed. */
export function beginsWithTls(bytes: Uint8Array): boolean | null {
  const expected: readonly (number | null)[] = [HANDSHAKE, 3, null, null, null, CLIENT_HELLO];
  if (expected.some((value, i) => value !== null && i < bytes.length && bytes[i] !== value)) return false;
  if (bytes.length < ENOUGH) return null;
  // A TLS handshake message repeats its length. A plain frame would match only by extreme coincidence.
  const record = (bytes[3]! << 8) | bytes[4]!;
  const message = (bytes[6]! << 16) | (bytes[7]! << 8) | bytes[8]!;
  return message + RECORD_HEADER - 1 >= record;
}

// Detects a connection's protocol by its first bytes. HTTP/2 begins with a fixed preface (RFC 9113, section 3.4),
// HTTP/1.x with a method in capitals and a space, TLS with a handshake record.

const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "latin1");
const METHOD_BYTES = 7;
const SPACE = 0x20;

/** The type of the first TLS record (RFC 8446, section 5.1). */
const HANDSHAKE = 22;

export type Protocol = "http2" | "http1" | "tls" | "unknown" | "undecided";

/** `undecided`: more bytes are needed. */
export function protocolOf(bytes: Uint8Array): Protocol {
  if (bytes[0] === HANDSHAKE) return "tls";
  const shared = Math.min(bytes.length, PREFACE.length);
  if (PREFACE.subarray(0, shared).equals(bytes.subarray(0, shared))) {
    return shared === PREFACE.length ? "http2" : "undecided";
  }
  for (let i = 0; i < bytes.length; i += 1) {
    const byte = bytes[i]!;
    if (byte === SPACE && i > 0) return startsLikePreface(bytes) ? "unknown" : "http1";
    const isCapital = byte >= 0x41 && byte <= 0x5a;
    if (!isCapital || i >= METHOD_BYTES) return "unknown";
  }
  return "undecided";
}

/** `PRI ` is not a method of HTTP/1.x (RFC 9113, section 11.6). */
function startsLikePreface(bytes: Uint8Array): boolean {
  return PREFACE.subarray(0, 4).equals(bytes.subarray(0, 4));
}

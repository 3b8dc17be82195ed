// Cuts a stream of bytes into the JSON objects that follow one another in it.
import { decodeUtf8 } from "../../../base/utf8.js";
import { GrpcCode, GrpcError } from "../../../transport/grpc/codes.js";

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const OPEN = [0x7b, 0x5b];
const CLOSE = [0x7d, 0x5d];
const SPACE = [0x20, 0x09, 0x0a, 0x0d];
/** Some clients write one between objects. */
const COMMA = 0x2c;

/** With the code that gRPC has for it, as in etcd. */
export const messageTooLarge = (maxBytes: number): GrpcError =>
  new GrpcError(
    GrpcCode.resourceExhausted,
    `the request is too large: more than ${maxBytes} bytes; see --max-request-bytes`,
  );

/** Throws `GrpcError` if there is anything else, or if one object has more than `maxBytes`. */
export async function* jsonTexts(
  read: () => Promise<Uint8Array | null>,
  maxBytes: number,
): AsyncGenerator<string> {
  let depth = 0;
  let isQuoted = false;
  let isEscaped = false;
  let pieces: Uint8Array[] = [];
  let length = 0;
  let isFirst = true;
  for (let bytes = await read(); bytes !== null; bytes = await read()) {
    let start = 0;
    for (let i = 0; i < bytes.length; i += 1) {
      const byte = bytes[i]!;
      if (isQuoted) {
        if (isEscaped) isEscaped = false;
        else if (byte === BACKSLASH) isEscaped = true;
        else if (byte === QUOTE) isQuoted = false;
      } else if (byte === QUOTE && depth > 0) {
        isQuoted = true;
      } else if (OPEN.includes(byte)) {
        if (depth === 0) start = i;
        depth += 1;
      } else if (CLOSE.includes(byte) && depth > 0) {
        depth -= 1;
        if (depth > 0) continue;
        pieces.push(bytes.subarray(start, i + 1));
        if (length + i + 1 - start > maxBytes) throw messageTooLarge(maxBytes);
        const text = decodeUtf8(Buffer.concat(pieces));
        if (text === null) throw new GrpcError(GrpcCode.invalidArgument, "the request is not valid UTF-8");
        yield text;
        isFirst = false;
        pieces = [];
        length = 0;
        start = i + 1;
      } else if (depth === 0 && !SPACE.includes(byte) && (isFirst || byte !== COMMA)) {
        throw new GrpcError(GrpcCode.invalidArgument, "the request is not a JSON object");
      }
    }
    if (depth === 0) continue;
    length += bytes.length - start;
    if (length > maxBytes) throw messageTooLarge(maxBytes);
    pieces.push(bytes.subarray(start));
  }
  if (depth > 0) throw new GrpcError(GrpcCode.invalidArgument, "the JSON object in the request has no end");
}

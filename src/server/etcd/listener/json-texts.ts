// Cuts a stream of bytes into the JSON objects that follow one another in it.
import { ByteWriter } from "../../../base/bytes.js";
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
  // The parts are copied, because each may be a single byte of a large buffer.
  let object = new ByteWriter();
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
        if (object.length + i + 1 - start > maxBytes) throw messageTooLarge(maxBytes);
        object.raw(bytes.subarray(start, i + 1));
        const text = decodeUtf8(object.finish());
        object = new ByteWriter();
        if (text === null) throw new GrpcError(GrpcCode.invalidArgument, "the request is not valid UTF-8");
        yield text;
        isFirst = false;
        start = i + 1;
      } else if (depth === 0 && !SPACE.includes(byte) && (isFirst || byte !== COMMA)) {
        throw new GrpcError(GrpcCode.invalidArgument, "the request is not a JSON object");
      }
    }
    if (depth === 0) continue;
    if (object.length + bytes.length - start > maxBytes) throw messageTooLarge(maxBytes);
    object.raw(bytes.subarray(start));
  }
  if (depth > 0) throw new GrpcError(GrpcCode.invalidArgument, "the JSON object in the request has no end");
}

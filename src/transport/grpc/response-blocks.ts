// Header blocks and message prefixes that a server sends. The blocks of successful answers are encoded only once.
import { encodeHeaders } from "../http2/header-encoder.js";
import { encodeStatusText } from "./header-text.js";
import { PREFIX_BYTES } from "./message-reader.js";

const HEAD_FIELDS = [":status", "200", "content-type", "application/grpc"];
export const HEAD = encodeHeaders(HEAD_FIELDS);
export const END_OK = encodeHeaders(["grpc-status", "0"]);

/** `isAlone`: no header block has been sent before this one. */
export function failureBlock(code: number, text: string, isAlone: boolean): Uint8Array {
  const fields = isAlone ? [...HEAD_FIELDS] : [];
  fields.push("grpc-status", String(code), "grpc-message", encodeStatusText(text));
  return encodeHeaders(fields);
}

const shared = new Uint8Array(PREFIX_BYTES);

/** The prefix of an uncompressed message. It is valid until the next call. */
export function prefixOf(length: number): Uint8Array {
  shared[1] = length >>> 24;
  shared[2] = length >>> 16;
  shared[3] = length >>> 8;
  shared[4] = length;
  return shared;
}

// Joins the messages of a `RangeStream` without decoding their keys.
import { BinaryReader } from "@bufbuild/protobuf/wire";
import { concatBytes } from "../../base/bytes.js";

const RANGE_RESPONSE_TAG = 0x0a;

/** Returns an encoded `RangeResponse`: those that follow each other are decoded as one, with the keys of all. */
export function joinRangeStream(messages: readonly Uint8Array[]): Uint8Array {
  return concatBytes(messages.flatMap(responsesIn));
}

/** The field `range_response` of a `RangeStreamResponse`, still encoded. */
function responsesIn(message: Uint8Array): Uint8Array[] {
  const reader = new BinaryReader(message);
  const responses: Uint8Array[] = [];
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === RANGE_RESPONSE_TAG) responses.push(reader.bytes());
    else reader.skip(tag & 7);
  }
  return responses;
}

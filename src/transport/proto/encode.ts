// Encodes messages, all with the same writer: a new writer for each message would start small and have to grow every
// time.
import { BinaryWriter } from "@bufbuild/protobuf/wire";

/** The part of a generated codec that is used here. */
export interface MessageEncoder<T> {
  encode(message: T, writer?: BinaryWriter): { finish(): Uint8Array };
}

/** A writer that has grown beyond this size is not used again, because its memory would never be released. */
const KEPT_BYTES = 64 * 1024;

let shared = new BinaryWriter();

/** `kind`, if given, is written before the message, as one byte below 128. Throws what the codec throws. */
export function encodeMessage<T>(codec: MessageEncoder<T>, message: T, kind?: number): Uint8Array {
  try {
    if (kind !== undefined) shared.uint32(kind);
    const bytes = codec.encode(message, shared).finish();
    if (bytes.length > KEPT_BYTES) shared = new BinaryWriter();
    return bytes;
  } catch (error) {
    // What has been written so far must not end up in front of the next message.
    shared = new BinaryWriter();
    throw error;
  }
}

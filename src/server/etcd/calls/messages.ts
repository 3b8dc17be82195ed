// Decodes the messages of clients, which may be malformed.
import type { MessageEncoder } from "../../../transport/proto/encode.js";

/** The parts of a generated codec that are used here. */
export interface MessageCodec<T> extends MessageEncoder<T> {
  decode(bytes: Uint8Array): T;
}

export class BadMessage extends Error {
  override readonly name = "BadMessage";
}

export function decode<T>(codec: MessageCodec<T>, bytes: Uint8Array): T {
  try {
    return codec.decode(bytes);
  } catch (error) {
    throw new BadMessage(error instanceof Error ? error.message : String(error));
  }
}

// Approximate size of a message on the wire: its payload, and a little for everything else.
import type { PeerMessage } from "../../library/wire/peer-message.js";

const REST_BYTES = 64;

export function sizeOf(message: PeerMessage): number {
  switch (message.kind) {
    case "accept":
      return message.values.reduce((sum, { length }) => sum + length, REST_BYTES);
    case "promise":
      return message.accepted.reduce((sum, { value }) => sum + value.length, REST_BYTES);
    case "learned":
      return message.entries.reduce((sum, { value }) => sum + value.length, REST_BYTES);
    case "forward":
      return message.commands.reduce((sum, { payload }) => sum + payload.length, REST_BYTES);
    case "snapshotChunk":
      return message.data.length + REST_BYTES;
    default:
      return REST_BYTES;
  }
}

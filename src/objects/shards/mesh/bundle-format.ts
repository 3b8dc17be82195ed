// The bytes of the messages that leave together: first all but the frames, as one value, and then the frames.
import type { ByteReader, ByteWriter } from "../../../base/bytes.js";
import { stateBytes, stateIn } from "../../../library/machine/json-state.js";
import type { Frame, Message } from "./messages.js";

const NOTHING = new Uint8Array(0);

function isFrame(message: Message): message is Frame {
  return message[0] === "frame" || message[0] === "bulk";
}

export function writeMessages(writer: ByteWriter, messages: readonly Message[]): void {
  const values = messages.filter((message) => !isFrame(message));
  writer.bytes(values.length === 0 ? NOTHING : stateBytes(values));
  for (const message of messages) {
    if (!isFrame(message)) continue;
    writer.u8(message[1]);
    writer.u53(message[2]);
    writer.u53(message[3]);
    writer.bytes(message[4]);
  }
}

/** Throws if the bytes are malformed. */
export function readMessages(reader: ByteReader): Message[] {
  const values = reader.bytes();
  const messages = values.length === 0 ? [] : (stateIn(values) as Message[]);
  while (!reader.atEnd && !reader.failed)
    messages.push(["frame", reader.u8(), reader.u53(), reader.u53(), reader.bytes()]);
  if (reader.failed) throw new TypeError("the bundle is malformed");
  return messages;
}

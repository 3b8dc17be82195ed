// The bytes of the messages that leave together: a header, then all but the frames as one value, and then the frames.
import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import { stateBytes, stateIn } from "../../../library/machine/json-state.js";
import { type MessageFields, messageFields, messageIn } from "./message-format.js";
import type { Message } from "./messages.js";

const NOTHING = new Uint8Array(0);

export interface Bundle {
  /** The sender changes it whenever it may have missed a bundle. */
  readonly epoch: number;
  /** Where it begins in the stream of the sender's bundles. */
  readonly position: number;
  /** By how much it advances that stream: an estimate of its bytes. 0 for a bulk bundle, which is not part of it. */
  readonly size: number;
  /** How far the sender has received the stream in the other direction. */
  readonly acknowledged: number;
  readonly messages: readonly Message[];
}

export function encodeBundle({ epoch, position, size, acknowledged, messages }: Bundle): Uint8Array {
  const writer = ByteWriter.forShort();
  writer.varint(epoch);
  writer.varint(position);
  writer.varint(size);
  writer.varint(acknowledged);
  const values = messages.filter(({ kind }) => kind !== "frame").map(messageFields);
  writer.bytes(values.length === 0 ? NOTHING : stateBytes(values));
  for (const message of messages) {
    if (message.kind !== "frame") continue;
    writer.u8(message.shard);
    writer.u53(message.fromRun);
    writer.u53(message.toRun);
    writer.bytes(message.bytes);
  }
  return writer.take();
}

/** Leaves out messages of kinds that later releases have added. Throws if the bytes are malformed. */
export function decodeBundle(bytes: Uint8Array): Bundle {
  const reader = new ByteReader(bytes);
  const epoch = reader.varint();
  const position = reader.varint();
  const size = reader.varint();
  const acknowledged = reader.varint();
  const values = reader.bytes();
  const messages: Message[] = [];
  for (const fields of values.length === 0 ? [] : (stateIn(values) as MessageFields[])) {
    const message = messageIn(fields);
    if (message !== null) messages.push(message);
  }
  while (!reader.atEnd && !reader.failed) {
    messages.push({
      kind: "frame",
      shard: reader.u8(),
      fromRun: reader.u53(),
      toRun: reader.u53(),
      bytes: reader.bytes(),
      isBulk: size === 0,
    });
  }
  if (reader.failed) throw new TypeError("the bundle is malformed");
  return { epoch, position, size, acknowledged, messages };
}

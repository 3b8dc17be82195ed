// The bytes of the messages that leave together: a header, then the rare messages as one value, and then the frequent
// ones. Each of those begins with a byte: the shard of a frame, or a higher number for a call or a reply.
import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import { stateBytes, stateIn } from "../../../library/for-products/machines.js";
import { readCall, readValue, writeCall, writeValue } from "../../machine/formats/call.js";
import { decodeMessage, encodeMessage, type MessageFields, VERDICTS } from "./message-format.js";
import type { Message } from "./messages.js";

const CALL = 0xfe;
const REPLY = 0xff;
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
  const rare = messages.filter((message) => !isFrequent(message));
  writer.bytes(rare.length === 0 ? NOTHING : stateBytes(rare.map(encodeMessage)));
  for (const message of messages) if (isFrequent(message)) writeFrequent(writer, message);
  return writer.take();
}

function isFrequent(message: Message): boolean {
  if (message.kind === "request") return message.request.kind === "call";
  return message.kind === "frame" || message.kind === "reply";
}

function writeFrequent(writer: ByteWriter, message: Message): void {
  if (message.kind === "frame") {
    writer.u8(message.shard);
    writer.u53(message.fromRun);
    writer.u53(message.toRun);
    writer.bytes(message.bytes);
  } else if (message.kind === "reply") {
    writer.u8(REPLY);
    writer.u8(message.shard);
    writer.u53(message.number);
    writer.u8(VERDICTS.indexOf(message.verdict));
    writeValue(writer, message.value);
  } else if (message.kind === "request" && message.request.kind === "call") {
    writer.u8(CALL);
    writer.u8(message.shard);
    writer.u53(message.number);
    writeCall(writer, message.request);
  }
}

function readFrequent(reader: ByteReader, isBulk: boolean): Message {
  const first = reader.u8();
  if (first === CALL)
    return { kind: "request", shard: reader.u8(), number: reader.u53(), request: readCall(reader) };
  if (first !== REPLY)
    return {
      kind: "frame",
      shard: first,
      fromRun: reader.u53(),
      toRun: reader.u53(),
      bytes: reader.bytes(),
      isBulk,
    };
  return {
    kind: "reply",
    shard: reader.u8(),
    number: reader.u53(),
    verdict: VERDICTS[reader.u8()] ?? "unknown",
    value: readValue(reader),
  };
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
    const message = decodeMessage(fields);
    if (message !== null) messages.push(message);
  }
  while (!reader.atEnd && !reader.failed) messages.push(readFrequent(reader, size === 0));
  if (reader.failed) throw new TypeError("the bundle is malformed");
  return { epoch, position, size, acknowledged, messages };
}

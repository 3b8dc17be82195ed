// The bytes of tickets, of encoded values and of calls, in the log and between nodes. They are a released format. Every
// call takes this way several times, and the format of states would cost it five times as much.
import type { ByteReader, ByteWriter } from "../../../base/bytes.js";
import type { Ticket } from "../call-sessions.js";
import type { CallTask } from "../tasks.js";
import type { EncodedValue } from "./value.js";

// The first byte of an encoded value.
const UNDEFINED = 0;
const NULL = 1;
const FALSE = 2;
const TRUE = 3;
const WHOLE_NUMBER = 4;
const FLOAT = 5;
const TEXT = 6;
const RECORD = 7;

const float = new DataView(new ArrayBuffer(8));

export function writeValue(writer: ByteWriter, value: EncodedValue): void {
  if (value === undefined) writer.u8(UNDEFINED);
  else if (value === null) writer.u8(NULL);
  else if (typeof value === "boolean") writer.u8(value ? TRUE : FALSE);
  else if (typeof value === "number") writeNumber(writer, value);
  else if (typeof value === "string") {
    writer.u8(TEXT);
    writer.text(value);
  } else {
    writer.u8(RECORD);
    writer.bytes(value);
  }
}

function writeNumber(writer: ByteWriter, value: number): void {
  if (Number.isSafeInteger(value) && value >= 0 && !Object.is(value, -0)) {
    writer.u8(WHOLE_NUMBER);
    writer.varint(value);
    return;
  }
  float.setFloat64(0, value, true);
  writer.u8(FLOAT);
  writer.u32(float.getUint32(0, true));
  writer.u32(float.getUint32(4, true));
}

export function readValue(reader: ByteReader): EncodedValue {
  const tag = reader.u8();
  switch (tag) {
    case UNDEFINED:
      return undefined;
    case NULL:
      return null;
    case FALSE:
    case TRUE:
      return tag === TRUE;
    case WHOLE_NUMBER:
      return reader.varint();
    case FLOAT:
      float.setUint32(0, reader.u32(), true);
      float.setUint32(4, reader.u32(), true);
      return float.getFloat64(0, true);
    case TEXT:
      return reader.text();
    case RECORD:
      return reader.copiedBytes();
    default:
      reader.failed = true;
      return undefined;
  }
}

export function writeTicket(writer: ByteWriter, { node, incarnation, number, settled }: Ticket): void {
  writer.varint(node);
  writer.varint(incarnation);
  writer.varint(number);
  writer.varint(number - settled);
}

export function readTicket(reader: ByteReader): Ticket {
  const node = reader.varint();
  const incarnation = reader.varint();
  const number = reader.varint();
  return { node, incarnation, number, settled: number - reader.varint() };
}

export function writeCall(
  writer: ByteWriter,
  { ticket, id, command, once, argument, isRetry }: CallTask,
): void {
  writeTicket(writer, ticket);
  writer.text(id);
  writer.text(command);
  writer.text(once);
  writeValue(writer, argument);
  writer.u8(Number(isRetry));
}

export function readCall(reader: ByteReader): CallTask {
  return {
    kind: "call",
    ticket: readTicket(reader),
    id: reader.text(),
    command: reader.text(),
    once: reader.text(),
    argument: readValue(reader),
    isRetry: reader.u8() === 1,
    caller: null,
  };
}

/** The number of the items, and then each. */
export function writeList<Item>(
  writer: ByteWriter,
  items: readonly Item[],
  write: (writer: ByteWriter, item: Item) => void,
): void {
  writer.varint(items.length);
  for (const item of items) write(writer, item);
}

export function readList<Item>(reader: ByteReader, read: (reader: ByteReader) => Item): Item[] {
  const items: Item[] = [];
  for (let left = reader.varint(); left > 0 && !reader.failed; left -= 1) items.push(read(reader));
  return items;
}

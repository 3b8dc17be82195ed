// The bytes of a batch in the log, which are a released format. What is rare is in the format of states, with the names
// of its fields.
import { assert } from "../../../base/assert.js";
import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import { stateBytes, stateIn } from "../../../library/for-products/machines.js";
import type { TableName } from "../../store/database.js";
import type { Batch, Ending, Rerun, SlowCommand, Write } from "../batch.js";
import { readList, readTicket, readValue, writeList, writeTicket, writeValue } from "./call.js";

/** By their numbers. */
const TABLES: readonly TableName[] = [
  "objects",
  "results",
  "effects",
  "inboxes",
  "channels",
  "messages",
  "notes",
];

// What a write has.
const NO_ROW = 0;
const RECORD = 1;
const DELTA = 2;

export function encodeBatch(batch: Batch): Uint8Array {
  const writer = ByteWriter.forShort();
  writer.text(batch.id);
  writeValue(writer, batch.after);
  writer.varint(batch.generation);
  writer.u8(Number(batch.isReservation));
  writer.varint(batch.effectCount);
  writeList(writer, batch.writes, writeWrite);
  writeList(writer, batch.endings, writeEnding);
  writeRare(writer, batch.slow);
  return writer.take();
}

export function decodeBatch(bytes: Uint8Array): Batch {
  const reader = new ByteReader(bytes);
  const batch: Batch = {
    id: reader.text(),
    after: readValue(reader) as string | null,
    generation: reader.varint(),
    isReservation: reader.u8() === 1,
    effectCount: reader.varint(),
    writes: readList(reader, readWrite),
    endings: readList(reader, readEnding),
    slow: readRare<SlowCommand>(reader),
  };
  assert(reader.atEnd && !reader.failed, "a new format of batches needs a new protocol version");
  return batch;
}

function writeWrite(writer: ByteWriter, { table, id, content }: Write): void {
  writer.u8(TABLES.indexOf(table));
  writer.text(id);
  writer.u8(content === null ? NO_ROW : content.sumAfterDelta === null ? RECORD : DELTA);
  if (content === null) return;
  writeValue(writer, content.due);
  writer.bytes(content.bytes);
  if (content.sumAfterDelta !== null) writer.u32(content.sumAfterDelta);
}

function readWrite(reader: ByteReader): Write {
  const table = TABLES[reader.u8()];
  assert(table !== undefined, "a new table needs a new protocol version");
  const id = reader.text();
  const form = reader.u8();
  if (form === NO_ROW) return { table, id, content: null };
  const due = readValue(reader) as number | null;
  const bytes = reader.copiedBytes();
  return { table, id, content: { due, bytes, sumAfterDelta: form === DELTA ? reader.u32() | 0 : null } };
}

function writeEnding(writer: ByteWriter, { ticket, outcome, rerun }: Ending): void {
  writeTicket(writer, ticket);
  writeValue(writer, outcome);
  writeRare(writer, rerun);
}

function readEnding(reader: ByteReader): Ending {
  return { ticket: readTicket(reader), outcome: readValue(reader), rerun: readRare<Rerun>(reader) };
}

function writeRare(writer: ByteWriter, value: Rerun | SlowCommand | null): void {
  writeValue(writer, value && stateBytes(value));
}

function readRare<Value extends Rerun | SlowCommand>(reader: ByteReader): Value | null {
  const bytes = readValue(reader) as Uint8Array | null;
  return bytes && (stateIn(bytes) as Value);
}

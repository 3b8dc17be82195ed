// Encodes the limits of the cluster for the head and for snapshots, and their changes for the log.
import { unreachable } from "../../../base/assert.js";
import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import type { AlarmType } from "../../../transport/proto/gen/rpc.js";
import {
  type ByteCount,
  type ClusterLimits,
  LIMIT_NAMES,
  type LimitName,
  type LimitsChange,
  type LimitValues,
  type Migration,
  NOT_COUNTED,
  type RaisedAlarm,
} from "./cluster-limits.js";
import { readLeaseId, writeLeaseId } from "./lease-codec.js";

/** A change is stored by its position here. */
const KINDS: readonly LimitsChange["kind"][] = ["flags", "override", "count", "raise", "clear"];

/** The encoding of limits that have never been changed. */
export const NO_LIMITS: Uint8Array = new Uint8Array(0);

export function encodeLimits({ areUsed, written, state }: ClusterLimits): Uint8Array {
  if (!areUsed) return NO_LIMITS;
  const writer = ByteWriter.forShort();
  writer.varint(written);
  writer.varint(state.flags.size);
  for (const [member, values] of state.flags) {
    writer.varint(member);
    writeValues(writer, values);
  }
  writeValues(writer, state.overrides);
  writeCount(writer, state.count);
  writer.varint(state.raised.length);
  for (const alarm of state.raised) writeAlarm(writer, alarm);
  if (state.migration !== undefined) writeMigration(writer, state.migration);
  return writer.take();
}

/** The inverse of `encodeLimits`, for fresh limits. Returns whether the bytes are valid. */
export function restoreLimits(limits: ClusterLimits, bytes: Uint8Array): boolean {
  if (bytes.length === 0) return true;
  const reader = new ByteReader(bytes);
  const written = reader.varint();
  const flags = new Map(readList(reader, () => [reader.varint(), readValues(reader)] as const));
  const overrides = readValues(reader);
  const count = readCount(reader);
  const state = { flags, overrides, count, raised: readList(reader, () => readAlarm(reader)) };
  limits.restore(reader.atEnd ? state : { ...state, migration: readMigration(reader) }, written);
  return !reader.failed && reader.atEnd;
}

export function writeLimitsChange(writer: ByteWriter, change: LimitsChange): void {
  writer.u8(KINDS.indexOf(change.kind));
  switch (change.kind) {
    case "flags":
      writer.varint(change.member);
      writeValues(writer, change.values);
      break;
    case "override":
      writer.u8(LIMIT_NAMES.indexOf(change.name));
      if (change.value !== null) writer.varint(change.value);
      break;
    case "count":
      writeCount(writer, change.count);
      break;
    case "raise":
    case "clear":
      writeAlarm(writer, change.alarm);
      break;
    default:
      unreachable(change);
  }
}

/** Reads to the end. Check `reader.failed` afterwards. */
export function readLimitsChange(reader: ByteReader): LimitsChange {
  const kind = readOneOf(reader, KINDS);
  switch (kind) {
    case "flags":
      return { kind, member: reader.varint(), values: readValues(reader) };
    case "override":
      return { kind, name: readOneOf(reader, LIMIT_NAMES), value: reader.atEnd ? null : reader.varint() };
    case "count":
      return { kind, count: readCount(reader) };
    default:
      return { kind, alarm: readAlarm(reader) };
  }
}

function readOneOf<T>(reader: ByteReader, all: readonly T[]): T {
  const one = all[reader.u8()];
  if (one === undefined) reader.failed = true;
  return one ?? all[0]!;
}

function readList<T>(reader: ByteReader, read: () => T): T[] {
  const list: T[] = [];
  for (let left = reader.varint(); left > 0 && !reader.failed; left -= 1) list.push(read());
  return list;
}

function writeValues(writer: ByteWriter, values: LimitValues): void {
  const names = LIMIT_NAMES.filter((name) => values[name] !== undefined);
  writer.varint(names.length);
  for (const name of names) {
    writer.u8(LIMIT_NAMES.indexOf(name));
    writer.varint(values[name]!);
  }
}

function readValues(reader: ByteReader): LimitValues {
  const read = (): [LimitName, number] => [readOneOf(reader, LIMIT_NAMES), reader.varint()];
  return Object.fromEntries(readList(reader, read));
}

function writeCount(writer: ByteWriter, { bytes, written, compactRevision }: ByteCount): void {
  writer.varint(bytes);
  writer.varint(written);
  writer.varint(compactRevision - NOT_COUNTED);
}

function readCount(reader: ByteReader): ByteCount {
  return { bytes: reader.varint(), written: reader.varint(), compactRevision: reader.varint() + NOT_COUNTED };
}

/** The id of a member has 64 bits, like that of a lease, but no sign. */
function writeAlarm(writer: ByteWriter, { memberID, alarm }: RaisedAlarm): void {
  writeLeaseId(writer, BigInt.asIntN(64, memberID));
  writer.u8(alarm);
}

function writeMigration(writer: ByteWriter, { source, isDone }: Migration): void {
  writeLeaseId(writer, BigInt.asIntN(64, source));
  writer.u8(Number(isDone));
}

function readMigration(reader: ByteReader): Migration {
  return { source: BigInt.asUintN(64, readLeaseId(reader)), isDone: reader.u8() === 1 };
}

function readAlarm(reader: ByteReader): RaisedAlarm {
  return { memberID: BigInt.asUintN(64, readLeaseId(reader)), alarm: reader.u8() as AlarmType };
}

// Writes fields of a message into bytes that the caller has made room in. It is for the messages that carry most of the
// data: the generated codecs give the same bytes, but convert every number to a bigint and copy nested messages.
// Fields that are zero or empty are left out. A tag is the first byte of a field: its number and wire type.
import { writeLatin1 } from "../../base/latin1.js";
import { varintLength, writeVarint } from "../../base/varint.js";
import type { KeyValue } from "./gen/kv.js";

const KV = { key: 0x0a, created: 0x10, modified: 0x18, version: 0x20, value: 0x2a, lease: 0x30 } as const;

export function numberLength(value: number): number {
  return value === 0 ? 0 : 1 + varintLength(value);
}

/** For a field of bytes, or a nested message. */
export function fieldLength(contentLength: number): number {
  return numberLength(contentLength) + contentLength;
}

/** Also begins a nested message, with its length. Returns the position after the field, like the other writers. */
export function writeNumber(bytes: Uint8Array, at: number, tag: number, value: number): number {
  if (value === 0) return at;
  bytes[at] = tag;
  return writeVarint(bytes, at + 1, value);
}

export function writeRaw(bytes: Uint8Array, at: number, content: Uint8Array): number {
  if (content.length > 0) bytes.set(content, at);
  return at + content.length;
}

/** A `KeyValue` whose key may also be latin1, as the index has it. */
export interface AnyKeyValue extends Omit<KeyValue, "key"> {
  readonly key: Uint8Array | string;
}

/** Length of the encoded message, without a tag in front. */
export function keyValueLength(kv: AnyKeyValue, valueLength = kv.value.length): number {
  const numbers = numberLength(kv.createRevision) + numberLength(kv.modRevision) + numberLength(kv.version);
  const lease = kv.lease === 0n ? 0 : leaseField(kv.lease).length;
  return fieldLength(kv.key.length) + numbers + fieldLength(valueLength) + lease;
}

/** Writes `kv` as the field `tag` of another message. That takes `fieldLength(length)` bytes. */
export function writeKeyValue(
  bytes: Uint8Array,
  from: number,
  tag: number,
  kv: AnyKeyValue,
  length = keyValueLength(kv),
): number {
  const { key, value, lease } = kv;
  let at = writeNumber(bytes, writeNumber(bytes, from, tag, length), KV.key, key.length);
  if (typeof key === "string") writeLatin1(bytes, at, key);
  else bytes.set(key, at);
  at = writeNumber(bytes, at + key.length, KV.created, kv.createRevision);
  at = writeNumber(bytes, at, KV.modified, kv.modRevision);
  at = writeNumber(bytes, at, KV.version, kv.version);
  at = writeRaw(bytes, writeNumber(bytes, at, KV.value, value.length), value);
  return lease === 0n ? at : writeRaw(bytes, at, leaseField(lease));
}

const halves = new DataView(new ArrayBuffer(8));
const LONGEST_LEASE_FIELD = new Uint8Array(11).fill(KV.lease);
const LEASE_FIELDS = Array.from({ length: 12 }, (_, length) => LONGEST_LEASE_FIELD.subarray(0, length));

/** Valid until the next call. Arithmetic with bigints would take ten times as long. */
function leaseField(lease: bigint): Uint8Array {
  halves.setBigInt64(0, lease, true);
  let low = halves.getUint32(0, true);
  let high = halves.getUint32(4, true);
  let at = 1;
  for (; high > 0 || low >= 0x80; at += 1) {
    LONGEST_LEASE_FIELD[at] = low | 0x80;
    low = ((low >>> 7) | (high << 25)) >>> 0;
    high >>>= 7;
  }
  LONGEST_LEASE_FIELD[at] = low;
  return LEASE_FIELDS[at + 1]!;
}

// Encodes a part of a change as it is kept in the record store: the seal, a kind, and either the fields of etcd's
// KeyValue or the keys that were deleted. The revision is not included, since it is the record's place in the store.
// Records share large blocks of memory.
import type { ByteBlocks } from "../../../base/byte-blocks.js";
import { ByteReader } from "../../../base/bytes.js";
import { bytesOfLatin1, latin1OfBytes, writeLatin1 } from "../../../base/latin1.js";
import { varintLength, writeVarint } from "../../../base/varint.js";
import type { KeyValue } from "../../../transport/proto/gen/kv.js";
import { recordName, SEAL_BYTES, StoreCorrupt, seal } from "../records/record-store.js";
import { readLeaseId, setLeaseId } from "./lease-codec.js";

const KIND_TOMBSTONE = 0;
const KIND_PUT = 1;
const KIND_PUT_WITH_LEASE = 2;

const NO_BYTES = new Uint8Array(0);

/** A sealed record of a put. */
export function encodePut(
  blocks: ByteBlocks,
  main: number,
  sub: number,
  key: Uint8Array,
  created: number,
  version: number,
  lease: bigint,
  value: Uint8Array,
): Uint8Array {
  const head = SEAL_BYTES + 1 + varintLength(key.length) + key.length;
  const numbers = varintLength(created) + varintLength(version) + (lease === 0n ? 0 : 8);
  const bytes = blocks.allocate(head + numbers + value.length);
  bytes[SEAL_BYTES] = lease === 0n ? KIND_PUT : KIND_PUT_WITH_LEASE;
  let at = writeVarint(bytes, SEAL_BYTES + 1, key.length);
  bytes.set(key, at);
  at = writeVarint(bytes, at + key.length, created);
  at = writeVarint(bytes, at, version);
  if (lease !== 0n) {
    setLeaseId(bytes, at, lease);
    at += 8;
  }
  bytes.set(value, at);
  return seal(bytes, main, sub);
}

/** A sealed record of the deletion of these keys, which are latin1. There is at least one. */
export function encodeTombstone(
  blocks: ByteBlocks,
  main: number,
  sub: number,
  keys: readonly string[],
): Uint8Array {
  let length = SEAL_BYTES + 1;
  for (const key of keys) length += varintLength(key.length) + key.length;
  const bytes = blocks.allocate(length);
  bytes[SEAL_BYTES] = KIND_TOMBSTONE;
  let at = SEAL_BYTES + 1;
  for (const key of keys) {
    at = writeVarint(bytes, at, key.length);
    writeLatin1(bytes, at, key);
    at += key.length;
  }
  return seal(bytes, main, sub);
}

/** What a start needs to know about a key in a record. The key is latin1. Version 0: it was deleted. */
export interface RecordOutline {
  readonly key: string;
  readonly createRevision: number;
  readonly version: number;
  /** 0: none. */
  readonly lease: bigint;
}

/**
 * Returns every key in a record, without its value, because a start reads many records. The record begins at `start`.
 */
export function outlinesOf(bytes: Uint8Array, main: number, sub: number, start = 0): RecordOutline[] {
  const reader = new ByteReader(bytes, start);
  const kind = reader.u8();
  const outlines: RecordOutline[] = [];
  do {
    const length = reader.varint();
    const from = reader.position;
    reader.skip(length);
    const isPut = kind === KIND_PUT || kind === KIND_PUT_WITH_LEASE;
    const createRevision = isPut ? reader.varint() : 0;
    const version = isPut ? reader.varint() : 0;
    const lease = kind === KIND_PUT_WITH_LEASE ? readLeaseId(reader) : 0n;
    if (reader.failed || (isPut ? version === 0 : kind !== KIND_TOMBSTONE)) throw noRecord(main, sub);
    outlines.push({ key: latin1OfBytes(bytes, from, from + length), createRevision, version, lease });
  } while (kind === KIND_TOMBSTONE && !reader.atEnd);
  return outlines;
}

export function isTombstone(body: Uint8Array): boolean {
  return body[0] === KIND_TOMBSTONE;
}

/** A key that was deleted at revision `main`, as watches show it. */
export function deletedAt(key: string, main: number): KeyValue {
  return {
    key: bytesOfLatin1(key),
    createRevision: 0,
    modRevision: main,
    version: 0,
    value: NO_BYTES,
    lease: 0n,
  };
}

function noRecord(main: number, sub: number): StoreCorrupt {
  return new StoreCorrupt(
    `${recordName(main, sub)} cannot be decoded, although its checksum is correct; was it written by another version?`,
  );
}

/** Decodes the record of a put, without its seal. */
export function decodePut(body: Uint8Array, main: number, sub: number): KeyValue {
  const reader = new ByteReader(body);
  const kind = reader.u8();
  const key = reader.bytes();
  const createRevision = reader.varint();
  const version = reader.varint();
  const lease = kind === KIND_PUT_WITH_LEASE ? readLeaseId(reader) : 0n;
  const value = reader.raw(reader.remaining);
  if (reader.failed || version === 0 || (kind !== KIND_PUT && kind !== KIND_PUT_WITH_LEASE)) {
    throw noRecord(main, sub);
  }
  return { key, createRevision, modRevision: main, version, value, lease };
}

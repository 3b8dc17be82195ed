// Encodes the responses to puts and to reads of one key, which are most of all calls. The generated codecs produce the
// same bytes, but convert every number to a bigint and allocate a buffer for each message.
import { ByteBlocks } from "../../../base/byte-blocks.js";
import { varintLength, writeVarint } from "../../../base/varint.js";
import { encodeMessage } from "../../../transport/proto/encode.js";
import { KeyValue } from "../../../transport/proto/gen/kv.js";
import { ResponseHeader } from "../../../transport/proto/gen/rpc.js";

/** The first byte of each field: its number and wire type. `kv` is `kvs` of a range, and `prev_kv` of a put. */
const RESPONSE = { header: 0x0a, kv: 0x12, count: 0x20 } as const;
const HEADER = { revision: 0x18, raftTerm: 0x20 } as const;
const KV = { key: 0x0a, createRevision: 0x10, modRevision: 0x18, version: 0x20, value: 0x2a } as const;

const NO_BYTES = new Uint8Array(0);
const NO_KV = KeyValue.create();
/** Small, because an answer that its client does not read keeps its whole block. */
const BLOCK_BYTES = 8 << 10;

export class SingleKeyResponses {
  readonly #blocks = new ByteBlocks(BLOCK_BYTES);
  /** The fields of the header that never change. */
  readonly #ids: Uint8Array;

  constructor(clusterId: bigint, memberId: bigint) {
    this.#ids = encodeMessage(ResponseHeader, { clusterId, memberId, revision: 0, raftTerm: 0 });
  }

  /** A `RangeResponse`, or with a `count` of 0 also a `PutResponse`. */
  encode(revision: number, raftTerm: number, kv: KeyValue | undefined, count: number): Uint8Array {
    const ids = this.#ids;
    const lease = kv === undefined || kv.lease === 0n ? NO_BYTES : leaseField(kv.lease);
    const headerLength = ids.length + numberLength(revision) + numberLength(raftTerm);
    const kvLength = kv === undefined ? 0 : lengthWithoutLease(kv) + lease.length;
    const bytes = this.#blocks.allocate(
      fieldLength(headerLength) + fieldLength(kvLength) + numberLength(count),
    );
    let at = writeNumber(bytes, 0, RESPONSE.header, headerLength);
    at = writeRaw(bytes, at, ids);
    at = writeNumber(bytes, at, HEADER.revision, revision);
    at = writeNumber(bytes, at, HEADER.raftTerm, raftTerm);
    if (kv !== undefined) {
      at = writeNumber(bytes, at, RESPONSE.kv, kvLength);
      at = writeBytes(bytes, at, KV.key, kv.key);
      at = writeNumber(bytes, at, KV.createRevision, kv.createRevision);
      at = writeNumber(bytes, at, KV.modRevision, kv.modRevision);
      at = writeNumber(bytes, at, KV.version, kv.version);
      at = writeBytes(bytes, at, KV.value, kv.value);
      at = writeRaw(bytes, at, lease);
    }
    writeNumber(bytes, at, RESPONSE.count, count);
    return bytes;
  }
}

function leaseField(lease: bigint): Uint8Array {
  return encodeMessage(KeyValue, { ...NO_KV, lease });
}

function lengthWithoutLease({ key, createRevision, modRevision, version, value }: KeyValue): number {
  const numbers = numberLength(createRevision) + numberLength(modRevision) + numberLength(version);
  return fieldLength(key.length) + numbers + fieldLength(value.length);
}

/** Fields that are zero or empty are left out, here and below. */
function numberLength(value: number): number {
  return value === 0 ? 0 : 1 + varintLength(value);
}

function fieldLength(contentLength: number): number {
  return numberLength(contentLength) + contentLength;
}

function writeNumber(bytes: Uint8Array, at: number, tag: number, value: number): number {
  if (value === 0) return at;
  bytes[at] = tag;
  return writeVarint(bytes, at + 1, value);
}

function writeBytes(bytes: Uint8Array, at: number, tag: number, content: Uint8Array): number {
  return writeRaw(bytes, writeNumber(bytes, at, tag, content.length), content);
}

function writeRaw(bytes: Uint8Array, at: number, content: Uint8Array): number {
  if (content.length > 0) bytes.set(content, at);
  return at + content.length;
}

// Encodes the responses to puts, also in transactions, and to reads of one key without the generated codecs. They are
// most of all calls.
import { ByteBlocks } from "../../../base/byte-blocks.js";
import { encodeMessage } from "../../../transport/proto/encode.js";
import {
  fieldLength,
  keyValueLength,
  numberLength,
  writeKeyValue,
  writeNumber,
  writeRaw,
} from "../../../transport/proto/fields.js";
import type { KeyValue } from "../../../transport/proto/gen/kv.js";
import { ResponseHeader } from "../../../transport/proto/gen/rpc.js";

/** The first byte of each field: its number and wire type. `kv` is `kvs` of a range, and `prev_kv` of a put. */
const RESPONSE = { header: 0x0a, kv: 0x12, count: 0x20 } as const;
const HEADER = { revision: 0x18, raftTerm: 0x20 } as const;
const TXN = { succeeded: 0x10, op: 0x1a, put: 0x12 } as const;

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
    const headerLength = this.#headerLength(revision, raftTerm);
    const kvLength = kv === undefined ? 0 : keyValueLength(kv);
    const bytes = this.#blocks.allocate(
      fieldLength(headerLength) + fieldLength(kvLength) + numberLength(count),
    );
    let at = this.#writeHeader(bytes, revision, raftTerm);
    if (kv !== undefined) at = writeKeyValue(bytes, at, RESPONSE.kv, kv, kvLength);
    writeNumber(bytes, at, RESPONSE.count, count);
    return bytes;
  }

  /** The response to a transaction that made this many puts, none of which returns its previous value. */
  encodePuts(revision: number, raftTerm: number, succeeded: boolean, puts: number): Uint8Array {
    const headerLength = this.#headerLength(revision, raftTerm);
    // Each has a header with nothing but the revision, in a put's response, in an operation's.
    const inHeader = numberLength(revision);
    const inPut = fieldLength(inHeader);
    const inOp = fieldLength(inPut);
    const flag = Number(succeeded);
    const bytes = this.#blocks.allocate(
      fieldLength(headerLength) + numberLength(flag) + puts * fieldLength(inOp),
    );
    let at = writeNumber(bytes, this.#writeHeader(bytes, revision, raftTerm), TXN.succeeded, flag);
    for (let i = 0; i < puts; i += 1) {
      at = writeNumber(bytes, at, TXN.op, inOp);
      at = writeNumber(bytes, at, TXN.put, inPut);
      at = writeNumber(bytes, at, RESPONSE.header, inHeader);
      at = writeNumber(bytes, at, HEADER.revision, revision);
    }
    return bytes;
  }

  #headerLength(revision: number, raftTerm: number): number {
    return this.#ids.length + numberLength(revision) + numberLength(raftTerm);
  }

  #writeHeader(bytes: Uint8Array, revision: number, raftTerm: number): number {
    let at = writeNumber(bytes, 0, RESPONSE.header, this.#headerLength(revision, raftTerm));
    at = writeRaw(bytes, at, this.#ids);
    at = writeNumber(bytes, at, HEADER.revision, revision);
    return writeNumber(bytes, at, HEADER.raftTerm, raftTerm);
  }
}

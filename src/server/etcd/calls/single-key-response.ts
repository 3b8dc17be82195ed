// Encodes the responses to puts and to reads of one key, which are most of all calls, without the generated codecs.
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
    const headerLength = ids.length + numberLength(revision) + numberLength(raftTerm);
    const kvLength = kv === undefined ? 0 : keyValueLength(kv);
    const bytes = this.#blocks.allocate(
      fieldLength(headerLength) + fieldLength(kvLength) + numberLength(count),
    );
    let at = writeNumber(bytes, 0, RESPONSE.header, headerLength);
    at = writeRaw(bytes, at, ids);
    at = writeNumber(bytes, at, HEADER.revision, revision);
    at = writeNumber(bytes, at, HEADER.raftTerm, raftTerm);
    if (kv !== undefined) at = writeKeyValue(bytes, at, RESPONSE.kv, kv, kvLength);
    writeNumber(bytes, at, RESPONSE.count, count);
    return bytes;
  }
}

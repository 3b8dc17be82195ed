// Encodes the messages of Maintenance.Snapshot by hand, to the same bytes as the generated codec. That would create
// garbage of three times the size of each piece, and long pauses to collect it.
import { ByteWriter } from "../../../base/bytes.js";
import { SnapshotResponse } from "../../../transport/proto/gen/rpc.js";
import type { MessageCodec } from "../calls/service.js";
import { API_CLUSTER_VERSION } from "../calls/version.js";

/** Field 3, `blob`, with wire type 2. */
const TAG_BLOB = 0x1a;
const NOTHING: SnapshotResponse = {
  header: undefined,
  remainingBytes: 0,
  blob: new Uint8Array(0),
  version: "",
};

/** A codec for messages that are already encoded. */
export const ENCODED: MessageCodec<Uint8Array> = {
  encode: (bytes) => ({ finish: () => bytes }),
  decode: (bytes) => bytes,
};

/** Encodes the messages of one call into the same memory, so each is valid until the next one. */
export class SnapshotResponses {
  readonly #writer: ByteWriter;
  readonly #version: Uint8Array;
  #remaining: number;

  /** `bytes` is the total size of all pieces. */
  constructor(bytes: number) {
    this.#writer = new ByteWriter();
    this.#version = SnapshotResponse.encode({ ...NOTHING, version: API_CLUSTER_VERSION }).finish();
    this.#remaining = bytes;
  }

  next(blob: Uint8Array): Uint8Array {
    this.#remaining -= blob.length;
    const writer = this.#writer;
    writer.clear();
    // Fields in ascending order, as in the generated codec.
    writer.raw(SnapshotResponse.encode({ ...NOTHING, remainingBytes: this.#remaining }).finish());
    writer.u8(TAG_BLOB);
    writer.bytes(blob);
    writer.raw(this.#version);
    return writer.finish();
  }
}

// Encodes the results of clients' commands, as sessions keep them: a kind, the revision, and etcd's message or the name
// of the refusal.
import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import { bytesOfLatin1, latin1OfBytes } from "../../../base/latin1.js";
import { encodeMessage, type MessageEncoder } from "../../../transport/proto/encode.js";
import {
  CompactionResponse,
  DeleteRangeResponse,
  LeaseGrantResponse,
  LeaseRevokeResponse,
  PutResponse,
  TxnResponse,
} from "../../../transport/proto/gen/rpc.js";
import type { ClientCommand, KvRefusal, KvResult } from "../state/commands.js";

interface Codec extends MessageEncoder<never> {
  decode(bytes: Uint8Array): unknown;
}

const REFUSED = 0;
/** The numbers are those of the commands. */
const KINDS: readonly (readonly [ClientCommand["kind"], Codec] | null)[] = [
  null,
  ["put", PutResponse],
  ["deleteRange", DeleteRangeResponse],
  ["txn", TxnResponse],
  ["compact", CompactionResponse],
  ["leaseGrant", LeaseGrantResponse],
  ["leaseRevoke", LeaseRevokeResponse],
];

export function encodeAnswer(result: KvResult): Uint8Array {
  const writer = ByteWriter.forShort();
  const kind = KINDS.findIndex((each) => each?.[0] === result.kind);
  writer.u8(Math.max(kind, REFUSED));
  writer.varint(result.revision);
  if (result.kind === "refused") writer.raw(bytesOfLatin1(result.refusal));
  else if ("response" in result) writer.raw(encodeMessage(KINDS[kind]![1], result.response as never));
  return writer.take();
}

/** The inverse of `encodeAnswer`. */
export function decodeAnswer(bytes: Uint8Array): KvResult {
  const reader = new ByteReader(bytes);
  const kind = reader.u8();
  const revision = reader.varint();
  const rest = reader.raw(reader.remaining);
  if (kind === REFUSED) return { kind: "refused", revision, refusal: latin1OfBytes(rest) as KvRefusal };
  const [name, codec] = KINDS[kind]!;
  return { kind: name, revision, response: codec.decode(rest) } as KvResult;
}

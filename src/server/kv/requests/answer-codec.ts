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
import type { Budget } from "../reads/read-scheduler.js";
import type { Steps } from "../reads/steps.js";
import { MAX_ANSWER_BYTES, NOT_KEPT } from "../state/client-sessions.js";
import type { ClientCommand, KvRefusal, KvResult } from "../state/commands.js";
import { encodeDelete, encodeTxn, isLongerThan, isShort } from "./response-steps.js";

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

/** Like `encodeAnswer`, but what is certainly too long for a session is not encoded at all. */
export function* answerToKeep(result: KvResult, budget: Budget): Steps<Uint8Array> {
  if ((result.kind !== "txn" && result.kind !== "deleteRange") || isShort(result.response)) {
    return encodeAnswer(result);
  }
  if (isLongerThan(result.response, MAX_ANSWER_BYTES)) return NOT_KEPT;
  const steps =
    result.kind === "txn" ? encodeTxn(result.response, budget) : encodeDelete(result.response, budget);
  return encodeAnswer(result, yield* steps);
}

/** `parts`: the response, if it is encoded already. */
export function encodeAnswer(result: KvResult, parts?: readonly Uint8Array[]): Uint8Array {
  const writer = ByteWriter.forShort();
  const kind = KINDS.findIndex((each) => each?.[0] === result.kind);
  writer.u8(Math.max(kind, REFUSED));
  writer.varint(result.revision);
  if (result.kind === "refused") writer.raw(bytesOfLatin1(result.refusal));
  else if (parts !== undefined) for (const part of parts) writer.raw(part);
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

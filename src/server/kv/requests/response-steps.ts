// Encodes responses that may have any length, in steps and in parts. Joined, the parts are exactly what the generated
// codecs return: protobuf's fields simply follow each other, in the order of their numbers.
import { varintLength, writeVarint } from "../../../base/varint.js";
import { encodeMessage, type MessageEncoder } from "../../../transport/proto/encode.js";
import type { KeyValue } from "../../../transport/proto/gen/kv.js";
import {
  DeleteRangeResponse,
  LeaseLeasesResponse,
  LeaseTimeToLiveResponse,
  RangeResponse,
  type ResponseHeader,
  ResponseOp,
  TxnResponse,
} from "../../../transport/proto/gen/rpc.js";
import type { Budget } from "../reads/read-scheduler.js";
import type { Steps } from "../reads/steps.js";

/** About this many bytes are encoded at once. */
const PART_BYTES = 16 << 10;
/** In the unit of `Budget`: to encode an item of a list, and how many bytes cost one more. */
const ITEM_COST = 15;
const BYTES_PER_COST = 64;
/** A key takes at least this many bytes besides its name and value, and so does an operation besides its keys. */
const LEAST_KV_BYTES = 10;
const LEAST_OP_BYTES = 6;
/** About the length of a lease in a list. */
const LEASE_BYTES = 12;

/** The first bytes of the fields `TxnResponse.responses`, and of those of `ResponseOp`. */
const TAG = { op: 0x1a, range: 0x0a, deleteRange: 0x1a, txn: 0x22 } as const;

type Parts = Steps<Uint8Array[]>;

/** True only if the encoded response has more than `limit` bytes. The time that it takes depends on `limit` alone. */
export function isLongerThan(response: TxnResponse | DeleteRangeResponse, limit: number): boolean {
  return ("prevKvs" in response ? leftAfterKvs(response.prevKvs, limit) : leftAfterTxn(response, limit)) < 0;
}

/** Whether it takes no longer to encode the whole response than one of its parts. */
export function isShort(response: TxnResponse | DeleteRangeResponse): boolean {
  return !isLongerThan(response, PART_BYTES);
}

function leftAfterTxn({ responses }: TxnResponse, limit: number): number {
  let left = limit;
  for (let i = 0; i < responses.length && left >= 0; i += 1) {
    const { responseRange, responsePut, responseDeleteRange, responseTxn } = responses[i]!;
    left -= LEAST_OP_BYTES;
    if (responseTxn !== undefined) left = leftAfterTxn(responseTxn, left);
    else if (responseRange !== undefined) left = leftAfterKvs(responseRange.kvs, left);
    else if (responseDeleteRange !== undefined) left = leftAfterKvs(responseDeleteRange.prevKvs, left);
    else if (responsePut?.prevKv !== undefined) left -= leastBytesOf(responsePut.prevKv);
  }
  return left;
}

function leftAfterKvs(kvs: readonly KeyValue[], limit: number): number {
  let left = limit;
  for (let i = 0; i < kvs.length && left >= 0; i += 1) left -= leastBytesOf(kvs[i]!);
  return left;
}

function leastBytesOf({ key, value }: KeyValue): number {
  return LEAST_KV_BYTES + key.length + value.length;
}

export function* encodeTxn(response: TxnResponse, budget: Budget): Parts {
  if (isShort(response)) {
    const part = encodePart(TxnResponse, response, budget);
    // Its items have not been counted, so it costs as much as if all were of the shortest kind.
    budget.left -= Math.ceil(part.length / LEAST_KV_BYTES) * ITEM_COST;
    return [part];
  }
  const parts = [encodePart(TxnResponse, { ...response, responses: [] }, budget)];
  for (const op of response.responses) {
    if (budget.left <= 0) yield;
    for (const part of asField(TAG.op, yield* encodeOp(op, budget))) parts.push(part);
  }
  return parts;
}

function* encodeOp(op: ResponseOp, budget: Budget): Parts {
  const { responseRange, responseDeleteRange, responseTxn } = op;
  if (responseTxn !== undefined) return asField(TAG.txn, yield* encodeTxn(responseTxn, budget));
  if (responseRange !== undefined) return asField(TAG.range, yield* encodeRange(responseRange, budget));
  if (responseDeleteRange === undefined) return [encodePart(ResponseOp, op, budget)];
  return asField(TAG.deleteRange, yield* encodeDelete(responseDeleteRange, budget));
}

function* encodeRange({ header, kvs, more, count }: RangeResponse, budget: Budget): Parts {
  const none: RangeResponse = { header: undefined, kvs: [], more: false, count: 0 };
  const start = { ...none, header };
  const parts = yield* encodeList(
    RangeResponse,
    start,
    kvs,
    leastBytesOf,
    (kvs) => ({ ...none, kvs }),
    budget,
  );
  parts.push(encodePart(RangeResponse, { ...none, more, count }, budget));
  return parts;
}

export function encodeDelete(response: DeleteRangeResponse, budget: Budget): Parts {
  const start = { ...response, prevKvs: [] };
  const only = (prevKvs: KeyValue[]): DeleteRangeResponse => ({ header: undefined, deleted: 0, prevKvs });
  return encodeList(DeleteRangeResponse, start, response.prevKvs, leastBytesOf, only, budget);
}

/** `start` has no keys. */
export function encodeTimeToLive(
  start: LeaseTimeToLiveResponse,
  keys: readonly Uint8Array[],
  budget: Budget,
): Parts {
  const only = (keys: Uint8Array[]) => ({ header: undefined, ID: 0n, TTL: 0, grantedTTL: 0, keys });
  return encodeList(LeaseTimeToLiveResponse, start, keys, (key) => key.length + 2, only, budget);
}

export function encodeLeases(header: ResponseHeader, ids: readonly bigint[], budget: Budget): Parts {
  const only = (some: bigint[]) => ({ header: undefined, leases: some.map((ID) => ({ ID })) });
  return encodeList(LeaseLeasesResponse, { header, leases: [] }, ids, () => LEASE_BYTES, only, budget);
}

/** Encodes `start`, and then a repeated field. `only` returns a message with nothing but some of its items. */
function* encodeList<Message, Item>(
  codec: MessageEncoder<Message>,
  start: Message,
  items: readonly Item[],
  bytesOf: (item: Item) => number,
  only: (some: Item[]) => Message,
  budget: Budget,
): Parts {
  const parts = [encodePart(codec, start, budget)];
  for (let from = 0, to = 0; from < items.length; from = to) {
    if (budget.left <= 0) yield;
    for (let bytes = 0; to < items.length && bytes < PART_BYTES; to += 1) bytes += bytesOf(items[to]!);
    parts.push(encodePart(codec, only(items.slice(from, to)), budget));
    budget.left -= (to - from) * ITEM_COST;
  }
  return parts;
}

function encodePart<Message>(codec: MessageEncoder<Message>, message: Message, budget: Budget): Uint8Array {
  const part = encodeMessage(codec, message);
  budget.left -= Math.ceil(part.length / BYTES_PER_COST);
  return part;
}

/** A message as a field of another one. */
function asField(tag: number, parts: readonly Uint8Array[]): Uint8Array[] {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const prefix = new Uint8Array(1 + varintLength(length));
  prefix[0] = tag;
  writeVarint(prefix, 1, length);
  return [prefix, ...parts];
}

// Converts arguments to requests, and responses to results, for the client's methods and for the steps of transactions.
import { unreachable } from "../../base/assert.js";
import {
  type Compare,
  Compare_CompareResult,
  Compare_CompareTarget,
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type PutRequest,
  type PutResponse,
  RangeRequest,
  RangeRequest_SortOrder,
  RangeRequest_SortTarget,
  type RangeResponse,
  type RequestOp,
  type ResponseHeader,
  type ResponseOp,
  type TxnRequest,
  type TxnResponse,
} from "../../transport/proto/gen/rpc.js";
import { InvalidArgument } from "../api/errors.js";
import type { Bytes, Keys } from "../api/keys.js";
import type {
  DeleteOptions,
  DeleteResult,
  GetOptions,
  List,
  ListOptions,
  PutOptions,
  PutResult,
} from "../api/store.js";
import type { Comparison, Operations, TxnResult } from "../api/txn.js";
import { bytesOf, keyOf, spanOf } from "./key-spans.js";
import type { Step, TxnSteps } from "./steps.js";
import { StoredKeyValue } from "./stored-key-value.js";

const SORT_TARGETS = {
  key: RangeRequest_SortTarget.KEY,
  value: RangeRequest_SortTarget.VALUE,
  version: RangeRequest_SortTarget.VERSION,
  createRevision: RangeRequest_SortTarget.CREATE,
  modRevision: RangeRequest_SortTarget.MOD,
} as const;

const RELATIONS = {
  "=": Compare_CompareResult.EQUAL,
  "!=": Compare_CompareResult.NOT_EQUAL,
  "<": Compare_CompareResult.LESS,
  ">": Compare_CompareResult.GREATER,
} as const;

const COMPARE_TARGETS = {
  value: Compare_CompareTarget.VALUE,
  version: Compare_CompareTarget.VERSION,
  createRevision: Compare_CompareTarget.CREATE,
  modRevision: Compare_CompareTarget.MOD,
  lease: Compare_CompareTarget.LEASE,
} as const;

export function rangeRequest(fields: Partial<RangeRequest>): RangeRequest {
  return RangeRequest.fromPartial(fields);
}

/** Returns 0 for undefined. Throws `InvalidArgument` if the value is not a whole number of at least `least`. */
export function wholeNumber(value: number | undefined, name: string, least: number): number {
  if (value === undefined) return 0;
  if (Number.isSafeInteger(value) && value >= least) return value;
  throw new InvalidArgument(`${name} is ${value}; use a whole number from ${least}`);
}

/** Throws `InvalidArgument` if `table` does not have the key. */
function choice<Value>(table: Readonly<Record<string, Value>>, key: string, name: string): Value {
  if (Object.hasOwn(table, key)) return table[key]!;
  throw new InvalidArgument(`${name} is "${key}"; use one of ${Object.keys(table).join(" ")}`);
}

export function getRequest(key: Bytes, { revision }: GetOptions, namespace: Uint8Array): RangeRequest {
  return rangeRequest({ key: keyOf(key, namespace), revision: wholeNumber(revision, "revision", 1) });
}

export function listRequest(keys: Keys, options: ListOptions, namespace: Uint8Array): RangeRequest {
  const { revision, limit, keysOnly = false, sortBy = "key", order = "ascending" } = options;
  const { NONE, ASCEND, DESCEND } = RangeRequest_SortOrder;
  // Servers sort by key anyway. If they are asked to, they apply the limit later, which is slower.
  const orders = { ascending: sortBy === "key" ? NONE : ASCEND, descending: DESCEND };
  return rangeRequest({
    ...spanOf(keys, namespace),
    revision: wholeNumber(revision, "revision", 1),
    limit: wholeNumber(limit, "limit", 1),
    keysOnly,
    sortTarget: choice(SORT_TARGETS, sortBy, "sortBy"),
    sortOrder: choice(orders, order, "order"),
  });
}

export function putRequest(key: Bytes, value: Bytes, options: PutOptions, namespace: Uint8Array): PutRequest {
  const { lease = 0n, prevKv = false, ignoreLease = false } = options;
  return {
    key: keyOf(key, namespace),
    value: bytesOf(value, "the value"),
    lease: typeof lease === "bigint" ? lease : lease.id,
    prevKv,
    ignoreValue: false,
    ignoreLease,
  };
}

export function deleteRequest(
  keys: Keys,
  { prevKv = false }: DeleteOptions,
  namespace: Uint8Array,
): DeleteRangeRequest {
  return { ...spanOf(keys, namespace), prevKv };
}

export function txnRequest(steps: TxnSteps, namespace: Uint8Array): TxnRequest {
  return {
    compare: steps.comparisons.map((comparison) => compareRequest(comparison, namespace)),
    success: steps.success.map((step) => stepRequest(step, namespace)),
    failure: steps.failure.map((step) => stepRequest(step, namespace)),
  };
}

export function compareRequest(
  { keys, target, relation, operand }: Comparison,
  namespace: Uint8Array,
): Compare {
  return {
    ...spanOf(keys, namespace),
    target: choice(COMPARE_TARGETS, target, "target"),
    result: choice(RELATIONS, relation, "the relation"),
    [target]: target === "value" ? bytesOf(operand as Bytes, "the value") : operand,
  };
}

function stepRequest(step: Step, namespace: Uint8Array): RequestOp {
  switch (step.kind) {
    case "get":
      return { requestRange: getRequest(step.key, step.options, namespace) };
    case "list":
      return { requestRange: listRequest(step.keys, step.options, namespace) };
    case "put":
      return { requestPut: putRequest(step.key, step.value, step.options, namespace) };
    case "delete":
      return { requestDeleteRange: deleteRequest(step.keys, step.options, namespace) };
    case "txn":
      return { requestTxn: txnRequest(step.steps, namespace) };
    default:
      return unreachable(step);
  }
}

const revisionOf = (header: ResponseHeader | undefined): number => header?.revision ?? 0;

export function listOf({ header, kvs, count, more }: RangeResponse, namespace: Uint8Array): List {
  const list = kvs.map((kv) => new StoredKeyValue(kv, namespace.length));
  return { kvs: list, count, more, revision: revisionOf(header) };
}

export function putResultOf({ header, prevKv }: PutResponse, namespace: Uint8Array): PutResult {
  const before = prevKv === undefined ? null : new StoredKeyValue(prevKv, namespace.length);
  return { revision: revisionOf(header), prevKv: before };
}

export function deleteResultOf(response: DeleteRangeResponse, namespace: Uint8Array): DeleteResult {
  const { header, deleted, prevKvs } = response;
  const before = prevKvs.map((kv) => new StoredKeyValue(kv, namespace.length));
  return { deleted, revision: revisionOf(header), prevKvs: before };
}

export function txnResultOf(
  steps: TxnSteps,
  { header, succeeded, responses }: TxnResponse,
  namespace: Uint8Array,
): TxnResult<Operations, Operations> {
  const executed = succeeded ? steps.success : steps.failure;
  const results = executed.map((step, i) => stepResult(step, responses[i]!, namespace));
  return { succeeded, results, revision: revisionOf(header) };
}

function stepResult(step: Step, response: ResponseOp, namespace: Uint8Array): unknown {
  switch (step.kind) {
    case "get":
      return listOf(response.responseRange!, namespace).kvs[0] ?? null;
    case "list":
      return listOf(response.responseRange!, namespace);
    case "put":
      return putResultOf(response.responsePut!, namespace);
    case "delete":
      return deleteResultOf(response.responseDeleteRange!, namespace);
    case "txn":
      return txnResultOf(step.steps, response.responseTxn!, namespace);
    default:
      return unreachable(step);
  }
}

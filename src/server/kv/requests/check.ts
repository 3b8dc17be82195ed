// Checks a request without looking at the state. The checks run in etcd's order, so that a request with several
// mistakes gets the same error as from etcd. Commands are checked before they are proposed, and again when they are
// applied.

import { unreachable } from "../../../base/assert.js";
import { EMPTY_DIGEST, mixBytes } from "../../../base/digest.js";
import { latin1OfBytes } from "../../../base/latin1.js";
import {
  type DeleteRangeRequest,
  type LeaseGrantRequest,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
  type TxnRequest,
} from "../../../transport/proto/gen/rpc.js";
import { MAX_SESSION_ID } from "../state/client-sessions.js";
import { DEFAULT_LIMIT_VALUES } from "../state/cluster-limits.js";
import type { KvCommand, KvQuery, KvRefusal } from "../state/commands.js";
import { KeyMap } from "../state/key-map.js";
import { KeyRanges } from "../state/key-ranges.js";
import { MAX_LEASE_TTL } from "../state/lease.js";
import { checkOrder } from "./account-orders.js";

const DEFAULT_TXN_OPS = DEFAULT_LIMIT_VALUES["max-txn-ops"];
/** How deep transactions may be nested with any limit on operations. The answer to a deeper one may not decode. */
const MAX_TXN_DEPTH = 128;

const SORT_ORDERS: ReadonlySet<number> = new Set(Object.values(SortOrder));
const SORT_TARGETS: ReadonlySet<number> = new Set(Object.values(SortTarget));

/**
 * Returns null if the command itself is fine; it may still be refused when it is executed. `maxTxnOps` limits the
 * comparisons, and the operations of each branch, of a transaction. A nested one gets what is left.
 */
export function checkCommand(command: KvCommand, maxTxnOps = DEFAULT_TXN_OPS): KvRefusal | null {
  switch (command.kind) {
    case "put":
      return checkPut(command.request);
    case "deleteRange":
      return checkDeleteRange(command.request);
    case "txn":
      return checkTxn(command.request, maxTxnOps);
    case "leaseGrant":
      return checkGrant(command.request);
    case "sessionOpen":
      return command.id >= 1 && command.id <= MAX_SESSION_ID ? null : "malformed";
    case "accounts":
      return checkOrder(command.order);
    case "compact":
    case "leaseRevoke":
    case "leaseTimes":
    case "leaseExpiry":
    case "leaseCheckpoint":
    case "limits":
    case "migration":
    // The command in it is checked when it is executed.
    case "sessionWrite":
    case "sessionExpiry":
      return null;
    default:
      return unreachable(command);
  }
}

export function checkQuery(query: KvQuery, maxTxnOps = DEFAULT_TXN_OPS): KvRefusal | null {
  switch (query.kind) {
    case "range":
    case "encodedRange":
      return checkRange(query.request);
    case "list":
      return checkRange(query.list.request);
    case "txn":
      return isReadOnly(query.request) ? checkTxn(query.request, maxTxnOps) : "malformed";
    case "lease":
    case "leases":
    case "sessions":
    case "revision":
    case "status":
    case "liveBytes":
    case "hash":
    case "historyHash":
      return null;
    default:
      return unreachable(query);
  }
}

/** Whether the command may add a key, a lease or a session. */
export function growsState(command: KvCommand): boolean {
  switch (command.kind) {
    case "put":
    case "leaseGrant":
    case "sessionOpen":
    case "migration":
      return true;
    case "txn":
      return hasPut(command.request);
    case "sessionWrite":
      return growsState(command.command);
    default:
      return false;
  }
}

function hasPut(txn: TxnRequest): boolean {
  const puts = (op: RequestOp): boolean =>
    op.requestPut !== undefined || (op.requestTxn !== undefined && hasPut(op.requestTxn));
  return txn.success.some(puts) || txn.failure.some(puts);
}

/** Whether neither branch can change the state. */
export function isReadOnly(txn: TxnRequest): boolean {
  const isRead = (op: RequestOp): boolean =>
    op.requestPut === undefined &&
    op.requestDeleteRange === undefined &&
    (op.requestTxn === undefined || isReadOnly(op.requestTxn));
  return txn.success.every(isRead) && txn.failure.every(isRead);
}

function checkGrant({ ID, TTL }: LeaseGrantRequest): KvRefusal | null {
  if (TTL > MAX_LEASE_TTL) return "leaseTtlTooLarge";
  return ID === 0n || TTL < 1 ? "malformed" : null;
}

function checkRange(request: RangeRequest): KvRefusal | null {
  if (request.key.length === 0) return "emptyKey";
  const isKnown = SORT_ORDERS.has(request.sortOrder) && SORT_TARGETS.has(request.sortTarget);
  return isKnown ? null : "invalidSortOption";
}

function checkPut(request: PutRequest): KvRefusal | null {
  if (request.key.length === 0) return "emptyKey";
  if (request.ignoreValue && request.value.length !== 0) return "valueProvided";
  if (request.ignoreLease && request.lease !== 0n) return "leaseProvided";
  return null;
}

function checkDeleteRange(request: DeleteRangeRequest): KvRefusal | null {
  return request.key.length === 0 ? "emptyKey" : null;
}

function checkTxn(request: TxnRequest, maxOps: number): KvRefusal | null {
  const refusal = checkOperations(request, maxOps, 0);
  if (refusal !== null) return refusal;
  return hasDuplicates(request.success) || hasDuplicates(request.failure) ? "duplicateKey" : null;
}

function hasDuplicates(ops: readonly RequestOp[]): boolean {
  return !isPlainlyDistinct(ops) && changesOf(ops) === null;
}

/** A quick check for most branches: a single operation, or only reads and puts whose keys have different hashes. */
function isPlainlyDistinct(ops: readonly RequestOp[]): boolean {
  if (ops.length <= 1) return ops[0]?.requestTxn === undefined;
  const hashes = new Set<number>();
  for (const { requestPut, requestRange } of ops) {
    if (requestRange !== undefined) continue;
    if (requestPut === undefined) return false;
    // With 30 bits, the number is not an object on the heap.
    const hash = mixBytes(EMPTY_DIGEST, requestPut.key) >>> 2;
    if (hashes.has(hash)) return false;
    hashes.add(hash);
  }
  return true;
}

function checkOperations(request: TxnRequest, budget: number, depth: number): KvRefusal | null {
  const count = Math.max(request.compare.length, request.success.length, request.failure.length);
  if (count > budget || depth > MAX_TXN_DEPTH) return "tooManyOps";
  for (const compare of request.compare) if (compare.key.length === 0) return "emptyKey";
  for (const op of request.success) {
    const refusal = checkOperation(op, budget - count, depth);
    if (refusal !== null) return refusal;
  }
  for (const op of request.failure) {
    const refusal = checkOperation(op, budget - count, depth);
    if (refusal !== null) return refusal;
  }
  return null;
}

function checkOperation(op: RequestOp, budget: number, depth: number): KvRefusal | null {
  const { requestRange, requestPut, requestDeleteRange, requestTxn } = op;
  const kinds =
    Number(requestRange !== undefined) +
    Number(requestPut !== undefined) +
    Number(requestDeleteRange !== undefined) +
    Number(requestTxn !== undefined);
  if (kinds > 1) return "malformed";
  if (requestRange !== undefined) return checkRange(requestRange);
  if (requestPut !== undefined) return checkPut(requestPut);
  if (requestDeleteRange !== undefined) return checkDeleteRange(requestDeleteRange);
  if (requestTxn !== undefined) return checkOperations(requestTxn, budget, depth + 1);
  return "keyNotFound";
}

interface Changes {
  readonly puts: KeyMap<true>;
  readonly deletes: KeyRanges;
}

/**
 * The keys that a branch may change, or null if one would be put twice, or both put and deleted. The two branches of a
 * nested transaction may put the same key, since only one of them runs. As in etcd, an end of one zero byte is taken
 * literally here, so a put that overlaps a delete of all keys from some key on is not detected.
 */
function changesOf(ops: readonly RequestOp[]): Changes | null {
  const deletes = new KeyRanges();
  for (const { requestDeleteRange: request } of ops) {
    if (request === undefined) continue;
    const start = latin1OfBytes(request.key);
    deletes.add(start, request.rangeEnd.length === 0 ? `${start}\0` : latin1OfBytes(request.rangeEnd));
  }
  const puts = new KeyMap<true>();
  for (const { requestTxn } of ops) {
    if (requestTxn !== undefined && !addNested(requestTxn, puts, deletes)) return null;
  }
  for (const { requestPut } of ops) {
    if (requestPut === undefined) continue;
    const key = latin1OfBytes(requestPut.key);
    if (puts.has(key) || deletes.has(key)) return null;
    puts.set(key, true);
  }
  return { puts, deletes };
}

function addNested(txn: TxnRequest, puts: KeyMap<true>, deletes: KeyRanges): boolean {
  const success = changesOf(txn.success);
  const failure = changesOf(txn.failure);
  if (success === null || failure === null) return false;
  for (const [key] of success.puts) if (puts.has(key) || deletes.has(key)) return false;
  for (const [key] of failure.puts) if (puts.has(key) || deletes.has(key)) return false;
  for (const [key] of success.puts) puts.set(key, true);
  for (const [key] of failure.puts) puts.set(key, true);
  deletes.addAll(success.deletes);
  deletes.addAll(failure.deletes);
  return true;
}

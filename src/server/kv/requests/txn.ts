// Executes transactions as etcd does. First all comparisons are evaluated, including those of nested transactions. Then
// everything that could be refused is checked. Only then do the chosen operations run, in order, and each sees the
// effects of those before it. All of this may pause, because a transaction can cover any number of keys.
import type { KeyValue } from "../../../transport/proto/gen/kv.js";
import type {
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  PutResponse,
  RequestOp,
  ResponseHeader,
  ResponseOp,
  TxnRequest,
  TxnResponse,
} from "../../../transport/proto/gen/rpc.js";
import { RangeRead } from "../reads/range.js";
import type { Budget } from "../reads/read-scheduler.js";
import { costOfRecord, type Steps, visitInSteps } from "../reads/steps.js";
import { boundsOf } from "../state/bounds.js";
import type { KvRefusal } from "../state/commands.js";
import { NO_KEY } from "../state/key-index.js";
import type { MvccStore } from "../state/mvcc-store.js";
import { holdsForKey, holdsForRange } from "./compare.js";

const NO_BYTES = new Uint8Array(0);

/** Which branch runs, and the plans of the nested transactions in that branch, in order. */
interface Plan {
  readonly succeeded: boolean;
  readonly ops: readonly RequestOp[];
  readonly nested: readonly Plan[];
}

/** What a transaction works on. */
interface Scope {
  readonly store: MvccStore;
  readonly budget: Budget;
  /** Those of the store when the transaction began. */
  readonly revision: number;
  readonly compactRevision: number;
  /** It is a change, so it sees its own effects, and no other command is executed between its steps. */
  readonly isChange: boolean;
}

/**
 * Executes a transaction that has passed `checkTxn`. If it is refused, nothing has changed. Unless `isChange`, it must
 * be read-only, and the caller must keep what is not compacted at the first step from being pruned.
 */
export function* executeTxn(
  store: MvccStore,
  request: TxnRequest,
  isChange: boolean,
  budget: Budget,
): Steps<TxnResponse | KvRefusal> {
  const { revision, compactRevision } = store;
  const scope = { store, budget, revision, compactRevision, isChange };
  const plan = yield* planOf(scope, request);
  const refusal =
    findRefusal(plan, (op) => refusesPut(store, op)) ?? findRefusal(plan, (op) => refusesRange(scope, op));
  if (refusal !== null) return refusal;
  if (isChange) store.beginChange();
  const response = yield* run(scope, plan);
  if (isChange) store.endChange();
  return response;
}

function* planOf(scope: Scope, request: TxnRequest): Steps<Plan> {
  const { store, revision, budget } = scope;
  let succeeded = true;
  for (let i = 0; i < request.compare.length && succeeded; i += 1) {
    const compare = request.compare[i]!;
    if (budget.left <= 0) yield;
    if (compare.rangeEnd.length === 0) succeeded = holdsForKey(store, compare, revision, budget);
    else succeeded = yield* holdsForRange(store, compare, revision, budget);
  }
  const ops = succeeded ? request.success : request.failure;
  const nested: Plan[] = [];
  for (let i = 0; i < ops.length; i += 1) {
    const { requestTxn } = ops[i]!;
    if (requestTxn !== undefined) nested.push(yield* planOf(scope, requestTxn));
  }
  return { succeeded, ops, nested };
}

function findRefusal(plan: Plan, refuses: (op: RequestOp) => KvRefusal | null): KvRefusal | null {
  let nested = 0;
  for (const op of plan.ops) {
    let refusal: KvRefusal | null;
    if (op.requestTxn !== undefined) {
      refusal = findRefusal(plan.nested[nested]!, refuses);
      nested += 1;
    } else {
      refusal = refuses(op);
    }
    if (refusal !== null) return refusal;
  }
  return null;
}

/**
 * Unlike etcd 3.7, it checks the key first. Sessions store the refusal, so another order would change how old logs
 * replay.
 */
function refusesPut(store: MvccStore, op: RequestOp): KvRefusal | null {
  const put = op.requestPut;
  if (put === undefined) return null;
  if ((put.ignoreValue || put.ignoreLease) && !store.has(put.key)) return "keyNotFound";
  return put.lease !== 0n && store.leases.get(put.lease) === undefined ? "leaseNotFound" : null;
}

/** In a transaction etcd takes only 0 for "newest": a negative revision is compared with the compacted one. */
function refusesRange(scope: Scope, op: RequestOp): KvRefusal | null {
  const revision = op.requestRange?.revision ?? 0;
  if (revision === 0) return null;
  if (revision > scope.revision) return "futureRevision";
  return revision < scope.compactRevision ? "compacted" : null;
}

function* run(scope: Scope, plan: Plan): Steps<TxnResponse> {
  const { store, budget } = scope;
  let nested = 0;
  const responses: ResponseOp[] = [];
  for (let i = 0; i < plan.ops.length; i += 1) {
    const { requestPut, requestRange, requestDeleteRange } = plan.ops[i]!;
    if (budget.left <= 0) yield;
    if (requestRange !== undefined) {
      const revision = requestRange.revision > 0 ? requestRange.revision : newestIn(scope);
      const read = new RangeRead(store, { ...requestRange, revision });
      budget.left -= costOfRecord(0);
      while (!read.step(budget)) yield;
      const responseRange = read.finish();
      responseRange.header = headerAt(newestIn(scope));
      responses.push({ responseRange });
    } else if (requestPut !== undefined) {
      const responsePut = executePut(store, requestPut, budget);
      responsePut.header = headerAt(newestIn(scope));
      responses.push({ responsePut });
    } else if (requestDeleteRange !== undefined) {
      const responseDeleteRange = yield* executeDelete(store, requestDeleteRange, budget);
      responseDeleteRange.header = headerAt(newestIn(scope));
      responses.push({ responseDeleteRange });
    } else {
      const responseTxn = yield* run(scope, plan.nested[nested]!);
      responseTxn.header = headerAt(0);
      responses.push({ responseTxn });
      nested += 1;
    }
  }
  return { header: undefined, succeeded: plan.succeeded, responses };
}

/** The newest revision that the transaction sees now. */
function newestIn({ store, revision, isChange }: Scope): number {
  return isChange ? store.readRevision : revision;
}

function headerAt(revision: number): ResponseHeader {
  return { clusterId: 0n, memberId: 0n, revision, raftTerm: 0 };
}

/** Executes a put as part of the change in progress. Whether it must be refused has already been checked. */
export function executePut(store: MvccStore, request: PutRequest, budget: Budget): PutResponse {
  const needsOld = request.prevKv || request.ignoreValue || request.ignoreLease;
  const old = needsOld ? store.get(request.key) : undefined;
  const value = request.ignoreValue ? (old?.value ?? NO_BYTES) : request.value;
  const lease = request.ignoreLease ? (old?.lease ?? 0n) : request.lease;
  store.put(request.key, value, lease);
  budget.left -= costOfRecord(value.length + (old?.value.length ?? 0));
  return { header: undefined, prevKv: request.prevKv ? old : undefined };
}

/** Deletes the keys that exist, in key order, as part of the change in progress. */
export function* executeDelete(
  store: MvccStore,
  request: DeleteRangeRequest,
  budget: Budget,
): Steps<DeleteRangeResponse> {
  const { index } = store;
  const prevKvs: KeyValue[] = [];
  let deleted = 0;
  const deleteKey = (key: string, id: number): boolean => {
    if (id === NO_KEY || !index.isLive(id)) return true;
    if (request.prevKv) {
      const kv = store.read(index.main(id), index.sub(id));
      prevKvs.push(kv);
      budget.left -= costOfRecord(kv.value.length);
    }
    store.delete(key, id);
    deleted += 1;
    budget.left -= costOfRecord(key.length);
    return true;
  };
  const bounds = boundsOf(request.key, request.rangeEnd);
  if (bounds.isSingle) deleteKey(bounds.start, index.find(bounds.start));
  else yield* visitInSteps(index, bounds, budget, deleteKey);
  return { header: undefined, deleted, prevKvs };
}

// Executes transactions as etcd does. First all comparisons are evaluated, including those of nested transactions. Then
// everything that could be refused is checked. Only then do the chosen operations run, in order, and each sees the
// effects of those before it.
import {
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type PutRequest,
  type PutResponse,
  RangeRequest,
  type RangeResponse,
  type RequestOp,
  type ResponseHeader,
  type ResponseOp,
  type TxnRequest,
  type TxnResponse,
} from "../../../transport/proto/gen/rpc.js";
import { RangeRead, readRange } from "../reads/range.js";
import type { Budget } from "../reads/read-scheduler.js";
import { boundsOf } from "../state/bounds.js";
import type { KvRefusal } from "../state/commands.js";
import type { MvccStore } from "../state/mvcc-store.js";
import { allHold } from "./compare.js";

const NO_BYTES = new Uint8Array(0);

/** Which branch runs, and the plans of the nested transactions in that branch, in order. */
interface Plan {
  readonly succeeded: boolean;
  readonly ops: readonly RequestOp[];
  readonly nested: readonly Plan[];
}

/** Executes a transaction that has passed `checkTxn`. If it is refused, nothing has changed. */
export function executeTxn(store: MvccStore, request: TxnRequest): TxnResponse | KvRefusal {
  const plan = planOf(store, request);
  const refusal =
    findRefusal(plan, (op) => refusesPut(store, op)) ?? findRefusal(plan, (op) => refusesRange(store, op));
  if (refusal !== null) return refusal;
  store.beginChange();
  const response = run(store, plan, readRange);
  store.endChange();
  return response;
}

/** Executes a read-only transaction in steps. All comparisons are evaluated at the start. */
export class TxnRead {
  readonly refusal: KvRefusal | null;
  readonly response: TxnResponse;
  /** The oldest revision that it reads. */
  revision: number;
  readonly #ranges: { readonly read: RangeRead; readonly response: RangeResponse }[] = [];
  #done = 0;

  constructor(store: MvccStore, request: TxnRequest) {
    const plan = planOf(store, request);
    this.refusal = findRefusal(plan, (op) => refusesRange(store, op));
    this.revision = store.revision;
    this.response = run(store, plan, (_, range) => {
      const read = new RangeRead(store, range);
      const response: RangeResponse = { header: undefined, kvs: [], more: false, count: 0 };
      this.revision = Math.min(this.revision, read.revision);
      this.#ranges.push({ read, response });
      return response;
    });
  }

  /** Like `RangeRead.step`. */
  step(budget: Budget): boolean {
    for (; this.#done < this.#ranges.length; this.#done += 1) {
      const { read, response } = this.#ranges[this.#done]!;
      if (budget.left <= 0 || !read.step(budget)) return false;
      const { kvs, more, count } = read.finish();
      Object.assign(response, { kvs, more, count });
    }
    return true;
  }
}

function planOf(store: MvccStore, request: TxnRequest): Plan {
  const succeeded = allHold(store, request.compare);
  const ops = succeeded ? request.success : request.failure;
  const nested: Plan[] = [];
  for (const { requestTxn } of ops) if (requestTxn !== undefined) nested.push(planOf(store, requestTxn));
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

function refusesPut(store: MvccStore, op: RequestOp): KvRefusal | null {
  const put = op.requestPut;
  if (put === undefined) return null;
  if ((put.ignoreValue || put.ignoreLease) && !store.has(put.key)) return "keyNotFound";
  return put.lease !== 0n && store.leases.get(put.lease) === undefined ? "leaseNotFound" : null;
}

/** In a transaction etcd takes only 0 for "newest": a negative revision is compared with the compacted one. */
function refusesRange(store: MvccStore, op: RequestOp): KvRefusal | null {
  const revision = op.requestRange?.revision ?? 0;
  if (revision === 0) return null;
  if (revision > store.revision) return "futureRevision";
  return revision < store.compactRevision ? "compacted" : null;
}

/** How the ranges of a transaction are read. */
type ReadRange = (store: MvccStore, request: RangeRequest) => RangeResponse;

function run(store: MvccStore, plan: Plan, read: ReadRange): TxnResponse {
  let nested = 0;
  const responses: ResponseOp[] = [];
  for (const op of plan.ops) {
    if (op.requestTxn !== undefined) {
      const response = run(store, plan.nested[nested]!, read);
      response.header = headerAt(0);
      responses.push({ responseTxn: response });
      nested += 1;
    } else {
      responses.push(runOne(store, op, read));
    }
  }
  return { header: undefined, succeeded: plan.succeeded, responses };
}

function runOne(store: MvccStore, op: RequestOp, read: ReadRange): ResponseOp {
  if (op.requestRange !== undefined) {
    const response = read(store, op.requestRange);
    response.header = headerAt(store.readRevision);
    return { responseRange: response };
  }
  if (op.requestPut !== undefined) {
    const response = executePut(store, op.requestPut);
    response.header = headerAt(store.readRevision);
    return { responsePut: response };
  }
  const response = executeDelete(store, op.requestDeleteRange!);
  response.header = headerAt(store.readRevision);
  return { responseDeleteRange: response };
}

function headerAt(revision: number): ResponseHeader {
  return { clusterId: 0n, memberId: 0n, revision, raftTerm: 0 };
}

/** Executes a put as part of the change in progress. Whether it must be refused has already been checked. */
export function executePut(store: MvccStore, request: PutRequest): PutResponse {
  const needsOld = request.prevKv || request.ignoreValue || request.ignoreLease;
  const old = needsOld ? store.get(request.key) : undefined;
  const value = request.ignoreValue ? (old?.value ?? NO_BYTES) : request.value;
  const lease = request.ignoreLease ? (old?.lease ?? 0n) : request.lease;
  store.put(request.key, value, lease);
  return { header: undefined, prevKv: request.prevKv ? old : undefined };
}

/** Executes a delete as part of the change in progress. */
export function executeDelete(store: MvccStore, request: DeleteRangeRequest): DeleteRangeResponse {
  const { key, rangeEnd } = request;
  const prevKvs = request.prevKv ? readRange(store, RangeRequest.fromPartial({ key, rangeEnd })).kvs : [];
  const deleted = store.delete(boundsOf(key, rangeEnd));
  return { header: undefined, deleted, prevKvs };
}

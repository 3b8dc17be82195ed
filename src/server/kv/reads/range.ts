// Reads a range at one revision, with the filters, order, limit and count of etcd's Range. Long reads run in steps. The
// records of a revision never change, so commands applied between two steps do not affect the answer.

import { compareBytes } from "../../../base/bytes.js";
import type { KeyValue } from "../../../transport/proto/gen/kv.js";
import {
  type RangeRequest,
  type RangeResponse,
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
} from "../../../transport/proto/gen/rpc.js";
import { type Bounds, boundsOf } from "../state/bounds.js";
import { NO_KEY } from "../state/key-index.js";
import type { MvccStore } from "../state/mvcc-store.js";
import type { Budget } from "./read-scheduler.js";
import { orderOf, type Steps } from "./steps.js";

/** Cost of reading a record, counted in keys stepped over, and how many bytes of its value cost one more. */
export const RECORD_COST = 20;
const BYTES_PER_COST = 64;

const NO_BYTES = new Uint8Array(0);

export class RangeRead {
  readonly #store: MvccStore;
  readonly #request: RangeRequest;
  readonly #bounds: Bounds;
  /** The revision that is read. */
  readonly revision: number;
  /** Maximum number of records needed. Filters and sorting need all of them. */
  readonly #wanted: number;
  /** Whether the records are found in the requested order. */
  readonly #isInOrder: boolean;
  /** The count, if it is known in advance. */
  readonly #knownCount: number | null;
  /** Records that were found but not taken yet. */
  #kvs: KeyValue[] = [];
  #found = 0;
  #taken = 0;
  #count = 0;
  /** Where the next step starts. */
  #next: string;
  #isRead = false;
  /** Sorts the records once all are read. It has a budget of its own, because each step may come with another one. */
  #sorting: { readonly steps: Steps<KeyValue[]>; readonly budget: Budget } | null = null;
  #isDone = false;

  /** The request must have been checked, and its revision must be readable. */
  constructor(store: MvccStore, request: RangeRequest) {
    this.#store = store;
    this.#request = request;
    this.#bounds = boundsOf(request.key, request.rangeEnd);
    this.revision = request.revision > 0 ? request.revision : store.revision;
    this.#next = this.#bounds.start;
    this.#isInOrder = isInKeyOrder(request);
    // Without a sort order, etcd sorts only the first `limit + 1` records.
    const isPlain = (this.#isInOrder || request.sortOrder === SortOrder.NONE) && !isFiltered(request);
    if (request.countOnly) this.#wanted = 0;
    else this.#wanted = isPlain && request.limit > 0 ? request.limit + 1 : Number.POSITIVE_INFINITY;
    const { start, end, isSingle } = this.#bounds;
    this.#knownCount = isSingle ? null : store.index.count(start, end, this.revision);
  }

  /** Continues until the budget is spent. Returns whether the read is complete. */
  step(budget: Budget): boolean {
    this.#isRead ||= this.#bounds.isSingle ? this.#readOne(budget) : this.#readOn(budget);
    this.#isDone ||= this.#isRead && (this.#isInOrder || this.#sortOn(budget));
    return this.#isDone;
  }

  #sortOn(budget: Budget): boolean {
    if (this.#sorting === null) {
      const own = { left: 0 };
      this.#sorting = { steps: sorted(this.#kvs, this.#request, own), budget: own };
    }
    this.#sorting.budget.left = budget.left;
    const { done, value } = this.#sorting.steps.next();
    budget.left = this.#sorting.budget.left;
    if (done === true) this.#kvs = value;
    return done === true;
  }

  #readOne(budget: Budget): boolean {
    const index = this.#store.index;
    const id = index.find(this.#next);
    if (id !== NO_KEY && index.isLiveAt(id, this.revision)) this.#take(budget);
    return true;
  }

  #readOn(budget: Budget): boolean {
    if (!this.#needsMore()) return true;
    const index = this.#store.index;
    let isDone = true;
    index.visit(this.#next, this.#bounds.end, (key, id) => {
      if (budget.left <= 0) {
        this.#next = key;
        isDone = false;
        return false;
      }
      budget.left -= 1;
      if (index.isLiveAt(id, this.revision)) this.#take(budget);
      return this.#needsMore();
    });
    return isDone;
  }

  #needsMore(): boolean {
    return this.#knownCount === null || this.#found < this.#wanted;
  }

  /** Counts the key that was just found, and reads its record if it is needed. */
  #take(budget: Budget): void {
    this.#count += 1;
    if (this.#found >= this.#wanted) return;
    const kv = this.#store.read(this.#store.index.foundMain, this.#store.index.foundSub);
    budget.left -= RECORD_COST + Math.floor(kv.value.length / BYTES_PER_COST);
    if (isFilteredOut(this.#request, kv)) return;
    this.#found += 1;
    this.#kvs.push(kv);
  }

  /**
   * Returns the records found since the last call. If they must be sorted, there are none until the read is complete.
   */
  takeKvs(): KeyValue[] {
    if (!this.#isDone && !this.#isInOrder) return [];
    const { limit, keysOnly } = this.#request;
    let kvs = this.#kvs;
    this.#kvs = [];
    if (limit > 0 && this.#taken + kvs.length > limit) kvs = kvs.slice(0, limit - this.#taken);
    this.#taken += kvs.length;
    if (keysOnly) for (const kv of kvs) kv.value = NO_BYTES;
    return kvs;
  }

  /** The answer, without the records that have already been taken. */
  finish(): RangeResponse {
    const { limit } = this.#request;
    const more = limit > 0 && this.#found > limit;
    return { header: undefined, kvs: this.takeKvs(), more, count: this.#knownCount ?? this.#count };
  }
}

export function isInKeyOrder(request: RangeRequest): boolean {
  return request.sortTarget === SortTarget.KEY && request.sortOrder !== SortOrder.DESCEND;
}

export function isFiltered(request: RangeRequest): boolean {
  return (
    request.minModRevision !== 0 ||
    request.maxModRevision !== 0 ||
    request.minCreateRevision !== 0 ||
    request.maxCreateRevision !== 0
  );
}

function isFilteredOut(request: RangeRequest, kv: KeyValue): boolean {
  return (
    (request.maxModRevision !== 0 && kv.modRevision > request.maxModRevision) ||
    (request.minModRevision !== 0 && kv.modRevision < request.minModRevision) ||
    (request.maxCreateRevision !== 0 && kv.createRevision > request.maxCreateRevision) ||
    (request.minCreateRevision !== 0 && kv.createRevision < request.minCreateRevision)
  );
}

/**
 * Records are found in key order. Those that compare equal stay in that order, also when sorting in descending order.
 */
function* sorted(kvs: KeyValue[], request: RangeRequest, budget: Budget): Steps<KeyValue[]> {
  const sign = request.sortOrder === SortOrder.DESCEND ? -1 : 1;
  if (request.sortTarget === SortTarget.KEY) return sign < 0 ? kvs.reverse() : kvs;
  const compare = comparisonFor(request, budget);
  const result: KeyValue[] = [];
  for (const at of yield* orderOf(kvs, (a, b) => sign * compare(a, b), budget)) {
    if (budget.left <= 0) yield;
    budget.left -= 1;
    result.push(kvs[at]!);
  }
  return result;
}

function comparisonFor({ sortTarget }: RangeRequest, budget: Budget): (a: KeyValue, b: KeyValue) => number {
  if (sortTarget === SortTarget.VERSION) return (a, b) => a.version - b.version;
  if (sortTarget === SortTarget.CREATE) return (a, b) => a.createRevision - b.createRevision;
  if (sortTarget === SortTarget.MOD) return (a, b) => a.modRevision - b.modRevision;
  return (a, b) => {
    budget.left -= Math.min(a.value.length, b.value.length) >> 8;
    return compareBytes(a.value, b.value);
  };
}

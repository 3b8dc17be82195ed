// Evaluates the comparisons of a transaction as etcd does. Over a range, a comparison must hold for every key. A
// missing key counts as all zeros, except that a comparison of its value never holds.
import { compareBytes } from "../../../base/bytes.js";
import { latin1OfBytes } from "../../../base/latin1.js";
import type { KeyValue } from "../../../transport/proto/gen/kv.js";
import {
  type Compare,
  Compare_CompareResult as CompareResult,
  Compare_CompareTarget as CompareTarget,
} from "../../../transport/proto/gen/rpc.js";
import type { Budget } from "../reads/read-scheduler.js";
import { costOfRecord, type Steps, visitInSteps } from "../reads/steps.js";
import { boundsOf } from "../state/bounds.js";
import { NO_KEY } from "../state/key-index.js";
import type { MvccStore } from "../state/mvcc-store.js";

const NO_BYTES = new Uint8Array(0);

type Compared = Omit<KeyValue, "key">;

const MISSING: Compared = {
  createRevision: 0,
  modRevision: 0,
  version: 0,
  value: NO_BYTES,
  lease: 0n,
};

/** Whether a comparison of a single key holds at `revision`. */
export function holdsForKey(store: MvccStore, compare: Compare, revision: number, budget: Budget): boolean {
  const id = store.index.find(latin1OfBytes(compare.key));
  budget.left -= 1;
  const exists = id !== NO_KEY && store.index.isLiveAt(id, revision);
  return exists ? holdsForFound(store, compare, id, budget) : holdsForMissing(compare);
}

/** The same for a comparison with a `rangeEnd`. */
export function* holdsForRange(
  store: MvccStore,
  compare: Compare,
  revision: number,
  budget: Budget,
): Steps<boolean> {
  const { index } = store;
  let isEmpty = true;
  let result = true;
  yield* visitInSteps(index, boundsOf(compare.key, compare.rangeEnd), budget, (_key, id) => {
    if (!index.isLiveAt(id, revision)) return true;
    isEmpty = false;
    result = holdsForFound(store, compare, id, budget);
    return result;
  });
  return isEmpty ? holdsForMissing(compare) : result;
}

/** For the put that the index has just found. Of the newest one it knows the numbers, so no record is read for them. */
function holdsForFound(store: MvccStore, compare: Compare, id: number, budget: Budget): boolean {
  const { index } = store;
  const { target } = compare;
  if (target !== CompareTarget.VALUE && target !== CompareTarget.LEASE && index.isFoundNewest(id)) {
    budget.left -= costOfRecord(0);
    return holdsFor(compare, {
      createRevision: index.created(id),
      modRevision: index.foundMain,
      version: index.version(id),
      value: NO_BYTES,
      lease: 0n,
    });
  }
  const kv = store.peek(index.foundMain, index.foundSub);
  budget.left -= costOfRecord(kv.value.length);
  return holdsFor(compare, kv);
}

function holdsForMissing(compare: Compare): boolean {
  return compare.target !== CompareTarget.VALUE && holdsFor(compare, MISSING);
}

function holdsFor(compare: Compare, kv: Compared): boolean {
  const order = orderOf(compare, kv);
  switch (compare.result) {
    case CompareResult.EQUAL:
      return order === 0;
    case CompareResult.NOT_EQUAL:
      return order !== 0;
    case CompareResult.GREATER:
      return order > 0;
    case CompareResult.LESS:
      return order < 0;
    default:
      return true;
  }
}

/**
 * Negative, zero or positive if the key's field is less than, equal to or greater than the one given in the comparison.
 * An unknown target counts as equal, as in etcd.
 */
function orderOf(compare: Compare, kv: Compared): number {
  switch (compare.target) {
    case CompareTarget.VERSION:
      return kv.version - (compare.version ?? 0);
    case CompareTarget.CREATE:
      return kv.createRevision - (compare.createRevision ?? 0);
    case CompareTarget.MOD:
      return kv.modRevision - (compare.modRevision ?? 0);
    case CompareTarget.VALUE:
      return compareBytes(kv.value, compare.value ?? NO_BYTES);
    case CompareTarget.LEASE: {
      const lease = compare.lease ?? 0n;
      return kv.lease < lease ? -1 : kv.lease > lease ? 1 : 0;
    }
    default:
      return 0;
  }
}

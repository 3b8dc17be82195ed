// Evaluates the comparisons of a transaction as etcd does. Over a range, a comparison must hold for every key. A
// missing key counts as all zeros, except that a comparison of its value never holds.
import { compareBytes } from "../../../base/bytes.js";
import type { KeyValue } from "../../../transport/proto/gen/kv.js";
import {
  type Compare,
  Compare_CompareResult as CompareResult,
  Compare_CompareTarget as CompareTarget,
} from "../../../transport/proto/gen/rpc.js";
import type { Budget } from "../reads/read-scheduler.js";
import { costOfRecord, type Steps, visitInSteps } from "../reads/steps.js";
import { boundsOf } from "../state/bounds.js";
import type { MvccStore } from "../state/mvcc-store.js";

const NO_BYTES = new Uint8Array(0);

const MISSING: KeyValue = {
  key: NO_BYTES,
  createRevision: 0,
  modRevision: 0,
  version: 0,
  value: NO_BYTES,
  lease: 0n,
};

/** Whether a comparison of a single key holds at `revision`. */
export function holdsForKey(store: MvccStore, compare: Compare, revision: number, budget: Budget): boolean {
  const kv = store.get(compare.key, revision);
  budget.left -= costOfRecord(kv?.value.length ?? 0);
  return kv === undefined ? holdsForMissing(compare) : holdsFor(compare, kv);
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
    const kv = store.peek(index.foundMain, index.foundSub);
    budget.left -= costOfRecord(kv.value.length);
    result = holdsFor(compare, kv);
    return result;
  });
  return isEmpty ? holdsForMissing(compare) : result;
}

function holdsForMissing(compare: Compare): boolean {
  return compare.target !== CompareTarget.VALUE && holdsFor(compare, MISSING);
}

function holdsFor(compare: Compare, kv: KeyValue): boolean {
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
function orderOf(compare: Compare, kv: KeyValue): number {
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

// Ends leases and lists their keys, in steps, because a lease may have any number of keys.
import { bytesOfLatin1 } from "../../../base/latin1.js";
import type { Budget } from "../reads/read-scheduler.js";
import { orderOf, type Steps } from "../reads/steps.js";
import type { Lease } from "../state/lease.js";
import type { MvccStore } from "../state/mvcc-store.js";

/**
 * A record of deleted keys takes no more of them once they have this many characters, so that it can be read at once.
 */
const TOMBSTONE_CHARACTERS = 500;
/** In the unit of `Budget`: to end a lease, and to delete or list one of its keys. */
const LEASE_COST = 10;
const KEY_COST = 10;

const ONLY_ONE = Uint32Array.of(0);

/**
 * Ends leases and deletes their keys, as one change, and those of each lease in key order. Many may end at once, so a
 * record has many of the keys.
 */
export function* endLeases(store: MvccStore, leases: Iterable<Lease>, budget: Budget): Steps<void> {
  store.beginChange();
  let keys: string[] = [];
  let entries: number[] = [];
  let characters = 0;
  for (const lease of leases) {
    const allKeys = lease.keys();
    const allEntries = lease.entries();
    const order = allKeys.length === 1 ? ONLY_ONE : yield* orderOf(allKeys, compareKeys, budget);
    for (let i = 0; i < order.length; i += 1) {
      if (budget.left <= 0) yield;
      budget.left -= KEY_COST;
      const key = allKeys[order[i]!]!;
      keys.push(key);
      entries.push(allEntries[order[i]!]!);
      characters += key.length;
      if (characters < TOMBSTONE_CHARACTERS) continue;
      store.deleteLeased(keys, entries);
      keys = [];
      entries = [];
      characters = 0;
    }
    store.endLease(lease);
    budget.left -= LEASE_COST;
  }
  if (keys.length > 0) store.deleteLeased(keys, entries);
  store.endChange();
}

/** Sorts the keys of a lease, for an answer. */
export function* listKeys(keys: readonly string[], budget: Budget): Steps<Uint8Array[]> {
  const listed: Uint8Array[] = [];
  for (const at of yield* orderOf(keys, compareKeys, budget)) {
    if (budget.left <= 0) yield;
    budget.left -= KEY_COST;
    listed.push(bytesOfLatin1(keys[at]!));
  }
  return listed;
}

function compareKeys(a: string, b: string): number {
  return a < b ? -1 : 1;
}

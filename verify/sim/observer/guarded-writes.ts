// Locks (21): once a later holder of a lock has changed what it guards, no earlier holder does. It holds because each
// change is a transaction that checks the holder's own key.
import { InvariantBroken } from "./ghost.js";
import type { KeyHistory } from "./key-history.js";

/** Values of `key` begin with the revision at which their writer got its place in the queue for the lock. */
export function checkGuardedWrites(keys: KeyHistory, key: string): void {
  let latest = 0;
  for (const change of keys.between(0, keys.revision)) {
    if (change.key !== key || change.value === null) continue;
    const holder = Number.parseInt(change.value, 10);
    if (holder < latest) {
      const what = `revision ${change.revision} is from holder ${holder}, after one from holder ${latest}`;
      throw new InvariantBroken(`guardedWrites: ${what}`);
    }
    latest = holder;
  }
}

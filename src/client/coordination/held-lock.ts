// Locks: acquires and releases them.

import { LockLost } from "../api/errors.js";
import type { Bytes } from "../api/keys.js";
import type { LossSignal } from "../api/lease.js";
import type { Lock, LockOptions } from "../api/lock.js";
import type { Txn } from "../api/txn.js";
import type { RemoteStore } from "../store/remote-store.js";
import { type QueueEntry, waitInQueue } from "./lock-queue.js";

class HeldLock implements Lock {
  readonly #entry: QueueEntry;
  readonly revision: number;
  readonly signal: LossSignal;

  constructor(entry: QueueEntry) {
    this.#entry = entry;
    this.revision = entry.revision;
    this.signal = entry.signal;
  }

  txn(): Txn {
    return this.#entry.txn();
  }

  release(): Promise<void> {
    return this.#entry.end();
  }
}

export async function acquireLock(store: RemoteStore, name: Bytes, options: LockOptions): Promise<Lock> {
  return new HeldLock(await waitInQueue(store, name, "", options));
}

/** Resolves with the result of `work`. Rejects with `LockLost` if the lock was lost before `work` ended. */
export async function withLock<Result>(
  store: RemoteStore,
  name: Bytes,
  work: (lock: Lock) => Promise<Result> | Result,
  options: LockOptions,
): Promise<Result> {
  const lock = await acquireLock(store, name, options);
  try {
    const result = await work(lock);
    if (!lock.signal.aborted) return result;
  } finally {
    // If this fails, the lease expires.
    await lock.release().catch(() => {});
  }
  throw new LockLost("the lock was lost before the work was done", { cause: lock.signal.reason });
}

// A queue for locks and elections. Each waiting client has a key `NAME/LEASE` with its own lease, and the oldest key is
// first in the queue. etcd's own libraries and its lock service use the same keys, so they can share locks with this
// client.
import { bytesEqual, concatBytes } from "../../base/bytes.js";
import type { CancelSignal } from "../../base/cancel.js";
import { encodeUtf8 } from "../../base/utf8.js";
import { inTime } from "../../base/wait.js";
import {
  type Compare,
  RangeRequest_SortOrder,
  RangeRequest_SortTarget,
} from "../../transport/proto/gen/rpc.js";
import type { CallOptions } from "../api/call-options.js";
import { Compacted, LockHeld, LockLost } from "../api/errors.js";
import type { Bytes, KeyValue } from "../api/keys.js";
import type { LossSignal } from "../api/lease.js";
import type { LockOptions } from "../api/lock.js";
import type { Txn } from "../api/txn.js";
import type { History } from "../calls/history.js";
import { sleepOrReject } from "../connection/waiting.js";
import { bytesOf, spanOf } from "../store/key-spans.js";
import type { RemoteStore } from "../store/remote-store.js";
import {
  compareRequest,
  getRequest,
  putRequest,
  rangeRequest,
  txnRequest,
  txnResultOf,
  wholeNumber,
} from "../store/requests.js";
import { isReadOnly } from "../store/steps.js";
import { beginTxn } from "../store/txn-builder.js";
import { grantLease, type KeptLease } from "./leases.js";

const DEFAULT_TTL_SECONDS = 10;
/** How long a caller who gave up waits at most for the cluster to know it. Enough to leave a server that hangs. */
const LEAVING_MS = 2000;
/** The holder's key is watched only after this time, so that short uses of a lock cost no watch. */
const UNWATCHED_MS = 50;
const REWATCH_MS = 500;
const SLASH = "/".charCodeAt(0);

/** The prefix of all keys in the queue `name`. */
export function queuePrefix(name: Bytes): Uint8Array {
  return concatBytes([bytesOf(name, "the name"), Uint8Array.of(SLASH)]);
}

/** The range of a queue also has the keys of those with longer names, such as `a/b` for `a`. */
export function isInQueue({ keyBytes }: KeyValue, prefix: Uint8Array): boolean {
  return !keyBytes.includes(SLASH, prefix.length);
}

/** Enters the queue and waits until it is first. */
export async function waitInQueue(
  store: RemoteStore,
  name: Bytes,
  value: Bytes,
  options: LockOptions,
): Promise<QueueEntry> {
  const { ttlSeconds = DEFAULT_TTL_SECONDS, signal } = options;
  const waitMs =
    options.waitMs === undefined ? Number.POSITIVE_INFINITY : wholeNumber(options.waitMs, "waitMs", 0);
  const prefix = queuePrefix(name);
  const lease = await grantLease(store.parts.calls, ttlSeconds, { signal });
  const stop = new AbortController();
  const abort = (): void => stop.abort(signal!.reason);
  const lose = (): void => stop.abort(lease.signal.reason);
  signal?.addEventListener("abort", abort);
  lease.signal.addEventListener("abort", lose);
  if (signal?.aborted) abort();
  try {
    const key = concatBytes([prefix, encodeUtf8(lease.id.toString(16))]);
    const revision = await enter(store, key, value, lease, stop.signal);
    const place = { prefix, key, revision };
    const firstAt = await waitForOthers(store, place, store.parts.calls.clock.now() + waitMs, stop.signal);
    // The last answer may have come from another cluster.
    if (lease.signal.aborted) throw lease.signal.reason;
    return new QueueEntry(store, lease, place, firstAt);
  } catch (error) {
    // This also deletes the key, before the caller can close the client. If it fails, the lease expires.
    await lease.revoke({ timeoutMs: LEAVING_MS }).catch(() => {});
    throw error;
  } finally {
    signal?.removeEventListener("abort", abort);
    lease.signal.removeEventListener("abort", lose);
  }
}

/** Creates the key and returns its revision. It is safe to execute this more than once. */
async function enter(
  store: RemoteStore,
  key: Uint8Array,
  value: Bytes,
  lease: KeptLease,
  signal: CancelSignal,
): Promise<number> {
  const { namespace } = store.parts;
  const request = {
    compare: [isCreatedAt(key, 0, namespace)],
    success: [{ requestPut: putRequest(key, value, { lease }, namespace) }],
    failure: [{ requestRange: getRequest(key, {}, namespace) }],
  };
  const { header, succeeded, responses } = await store.execute(request, { signal }, true, { isQuick: true });
  return succeeded ? header!.revision : responses[0]!.responseRange!.kvs[0]!.createRevision;
}

/** Revision 0 means that the key does not exist. */
function isCreatedAt(key: Uint8Array, revision: number, namespace: Uint8Array): Compare {
  return compareRequest({ keys: key, target: "createRevision", relation: "=", operand: revision }, namespace);
}

interface Ticket {
  readonly prefix: Uint8Array;
  readonly key: Uint8Array;
  readonly revision: number;
}

/** Returns a revision at which our key was first. */
async function waitForOthers(
  store: RemoteStore,
  place: Ticket,
  deadline: number,
  signal: CancelSignal,
): Promise<number> {
  const { clock } = store.parts.calls;
  for (;;) {
    const { before, revision } = await nextInFront(store, place, signal);
    if (before === null) return revision;
    const leftMs = deadline - clock.now();
    if (leftMs <= 0) throw new LockHeld("someone else holds it");
    const watch = store.watch(before.keyBytes, { startRevision: revision + 1, type: "delete", signal });
    try {
      await inTime(clock, leftMs, watch[Symbol.asyncIterator]().next(), signal);
    } catch (error) {
      // The key may have been deleted in the meantime. The next round finds out.
      if (!(error instanceof Compacted)) throw error;
    } finally {
      watch.close();
    }
  }
}

/** Finds the key before ours in the queue; null if we are first. Throws `LockLost` if our own key was deleted. */
async function nextInFront(
  store: RemoteStore,
  { prefix, key, revision }: Ticket,
  signal: CancelSignal,
): Promise<{ readonly before: KeyValue | null; readonly revision: number }> {
  const request = rangeRequest({
    ...spanOf({ prefix }, store.parts.namespace),
    maxCreateRevision: revision,
    sortTarget: RangeRequest_SortTarget.CREATE,
    sortOrder: RangeRequest_SortOrder.DESCEND,
    keysOnly: true,
    limit: 2,
  });
  let list = await store.range(request, { signal }, true);
  const isOurs = (kv: KeyValue): boolean => isInQueue(kv, prefix);
  if (!list.kvs.every(isOurs)) list = await store.range({ ...request, limit: 0 }, { signal }, true);
  const [own, before = null] = list.kvs.filter(isOurs);
  if (own === undefined || !bytesEqual(own.keyBytes, key))
    throw new LockLost("the key was deleted while waiting");
  return { before, revision: list.revision };
}

/** The first place in the queue, which lasts until the lease ends or someone deletes the key. */
export class QueueEntry {
  readonly key: Uint8Array;
  readonly revision: number;
  readonly signal: LossSignal;
  readonly #store: RemoteStore;
  readonly #lease: KeptLease;
  readonly #history: History;
  readonly #loss = new AbortController();
  /** Aborted when the place is lost or given up. */
  readonly #over = new AbortController();

  constructor(store: RemoteStore, lease: KeptLease, { key, revision }: Ticket, firstAt: number) {
    this.#store = store;
    this.#lease = lease;
    this.#history = store.parts.calls.histories.current;
    this.key = key;
    this.revision = revision;
    this.signal = this.#loss.signal;
    lease.signal.addEventListener("abort", () => this.#lose(lease.signal.reason));
    // It rejects only when `#over` is aborted.
    this.#untilDeleted(firstAt).then(
      () => this.#onDeleted(),
      () => {},
    );
  }

  /** Resolves when the key, which existed at revision `seenAt`, is gone. */
  async #untilDeleted(seenAt: number): Promise<void> {
    const { signal } = this.#over;
    const { clock } = this.#store.parts.calls;
    await sleepOrReject(clock, UNWATCHED_MS, signal);
    for (let revision: number | null = seenAt; ; revision = null) {
      try {
        if (revision === null) {
          const now = await this.#store.list(this.key, { keysOnly: true, signal });
          if (now.kvs[0]?.createRevision !== this.revision) return;
          revision = now.revision;
        }
        const options = { startRevision: revision + 1, type: "delete", signal } as const;
        for await (const _ of this.#store.watch(this.key, options)) return;
      } catch {
        // The history was compacted, or no server answers. If that lasts, the lease is lost.
        await sleepOrReject(clock, REWATCH_MS, signal);
      }
    }
  }

  async #onDeleted(): Promise<void> {
    // If the key has ended with its lease, that is the better reason.
    if (!this.#over.signal.aborted) await this.#lease.check();
    if (this.#over.signal.aborted) return;
    this.#lose(new LockLost("its key was deleted"));
    // If this fails, the lease expires.
    this.#lease.revoke().catch(() => {});
  }

  #lose(reason: unknown): void {
    this.#over.abort();
    this.#loss.abort(reason);
  }

  /** A transaction that is executed only while we are first. Otherwise it rejects with `LockLost`. */
  txn(): Txn {
    const { namespace } = this.#store.parts;
    const isOurs = isCreatedAt(this.key, this.revision, namespace);
    return beginTxn(async (steps, options) => {
      this.#checkHistory();
      const inner = txnRequest(steps, namespace);
      const request = { compare: [isOurs], success: [{ requestTxn: inner }], failure: [] };
      const { header, succeeded, responses } = await this.#store.execute(request, options, isReadOnly(steps));
      if (!succeeded) {
        await this.#onDeleted();
        throw new LockLost("not executed: the lock is no longer held");
      }
      return txnResultOf(steps, { ...responses[0]!.responseTxn!, header }, namespace);
    }, true);
  }

  /** Changes the value of the key. */
  async setValue(value: Bytes, options: CallOptions): Promise<void> {
    this.#checkHistory();
    const { namespace } = this.#store.parts;
    const request = {
      compare: [isCreatedAt(this.key, this.revision, namespace)],
      success: [{ requestPut: putRequest(this.key, value, { lease: this.#lease }, namespace) }],
      failure: [],
    };
    const { succeeded } = await this.#store.execute(request, options, true, { isOrdered: true });
    if (succeeded) return;
    await this.#onDeleted();
    throw new LockLost("not executed: this candidate no longer leads");
  }

  /** A backup may have our key, even from a time when others were in front of it. */
  #checkHistory(): void {
    const { end } = this.#history;
    if (end !== null) throw new LockLost(`not executed: ${end.message}`, { cause: end });
  }

  /** Leaves the queue, so that the next one is first. */
  end(): Promise<void> {
    this.#over.abort();
    return this.#lease.revoke();
  }
}

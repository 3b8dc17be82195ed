// Elections: takes part in them, and observes them.
import type { CancelSignal } from "../../base/cancel.js";
import { RangeRequest_SortOrder, RangeRequest_SortTarget } from "../../transport/proto/gen/rpc.js";
import type { CallOptions } from "../api/call-options.js";
import type { Election, Leadership } from "../api/election.js";
import { Compacted } from "../api/errors.js";
import type { Bytes, KeyValue } from "../api/keys.js";
import type { LossSignal } from "../api/lease.js";
import type { LockOptions } from "../api/lock.js";
import type { Txn } from "../api/txn.js";
import type { History } from "../calls/history.js";
import { spanOf } from "../store/key-spans.js";
import type { RemoteStore } from "../store/remote-store.js";
import { rangeRequest } from "../store/requests.js";
import { isInQueue, type QueueEntry, queuePrefix, waitInQueue } from "./lock-queue.js";

class HeldLeadership implements Leadership {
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

  proclaim(value: Bytes, options: CallOptions = {}): Promise<void> {
    return this.#entry.setValue(value, options);
  }

  resign(): Promise<void> {
    return this.#entry.end();
  }
}

export class NamedElection implements Election {
  readonly #store: RemoteStore;
  readonly #name: Bytes;
  readonly #prefix: Uint8Array;

  constructor(store: RemoteStore, name: Bytes) {
    this.#store = store;
    this.#name = name;
    this.#prefix = queuePrefix(name);
  }

  async campaign(value: Bytes, options: LockOptions = {}): Promise<Leadership> {
    return new HeldLeadership(await waitInQueue(this.#store, this.#name, value, options));
  }

  async leader(options: CallOptions = {}): Promise<KeyValue | null> {
    return (await this.#first(options)).leader;
  }

  async #first(options: CallOptions): Promise<{ leader: KeyValue | null; revision: number }> {
    const request = rangeRequest({
      ...spanOf({ prefix: this.#prefix }, this.#store.parts.namespace),
      sortTarget: RangeRequest_SortTarget.CREATE,
      sortOrder: RangeRequest_SortOrder.ASCEND,
      limit: 1,
    });
    const isOurs = (kv: KeyValue): boolean => isInQueue(kv, this.#prefix);
    let list = await this.#store.range(request, options, true);
    if (!list.kvs.every(isOurs)) list = await this.#store.range({ ...request, limit: 0 }, options, false);
    return { leader: list.kvs.find(isOurs) ?? null, revision: list.revision };
  }

  async *observe(options: { readonly signal?: CancelSignal } = {}): AsyncGenerator<KeyValue, void> {
    let history: History | undefined;
    for (;;) {
      const { leader, revision } = await this.#first(options);
      history ??= this.#store.parts.calls.histories.current;
      history.check();
      if (leader !== null) yield leader;
      // The reader may have taken long, and the watch must not look for this revision in another history.
      history.check();
      const keys = leader === null ? { prefix: this.#prefix } : leader.keyBytes;
      const watch = this.#store.watch(keys, { ...options, startRevision: revision + 1 });
      try {
        for await (const { type, kv } of watch) {
          // Other candidates may be waiting, so look for the next leader again.
          if (type === "delete" || leader === null) break;
          yield kv;
        }
      } catch (error) {
        if (!(error instanceof Compacted)) throw error;
      }
    }
  }
}

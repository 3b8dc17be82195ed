// The keys of a cluster, or those of one namespace: reads, writes, transactions and watches.
import { concatBytes } from "../../base/bytes.js";
import {
  KVDefinition,
  type RangeRequest,
  type TxnRequest,
  type TxnResponse,
} from "../../transport/proto/gen/rpc.js";
import type { CallOptions, ReadOptions } from "../api/call-options.js";
import type { Bytes, Keys, KeyValue } from "../api/keys.js";
import type {
  DeleteOptions,
  DeleteResult,
  GetOptions,
  List,
  ListOptions,
  PutOptions,
  PutResult,
  ScannedKeys,
  ScanOptions,
  Store,
} from "../api/store.js";
import type { Txn } from "../api/txn.js";
import type { Watch, WatchOptions } from "../api/watch.js";
import type { Calls, Handling } from "../calls/calls.js";
import type { History } from "../calls/history.js";
import { EventQueue } from "./event-queue.js";
import { KeyScan } from "./key-scan.js";
import { type KeySpan, spanOf } from "./key-spans.js";
import {
  deleteRequest,
  deleteResultOf,
  getRequest,
  listOf,
  listRequest,
  putRequest,
  putResultOf,
  rangeRequest,
  txnRequest,
  txnResultOf,
} from "./requests.js";
import { isReadOnly } from "./steps.js";
import { beginTxn } from "./txn-builder.js";
import type { WatchStream } from "./watch-stream.js";

const { methods } = KVDefinition;

export interface StoreParts {
  readonly calls: Calls;
  readonly watches: WatchStream;
  /** The default of `timeoutMs` for every call. */
  readonly timeoutMs: number;
  /** A prefix that is added to all keys and removed from results. */
  readonly namespace: Uint8Array;
}

/** For a namespace within the current one. */
export function partsWithin(parts: StoreParts, prefix: Uint8Array): StoreParts {
  return { ...parts, namespace: concatBytes([parts.namespace, prefix]) };
}

export class RemoteStore implements Store {
  readonly parts: StoreParts;

  constructor(parts: StoreParts) {
    this.parts = parts;
  }

  async get(key: Bytes, options: GetOptions & ReadOptions = {}): Promise<KeyValue | null> {
    const { kvs } = await this.range(getRequest(key, options, this.parts.namespace), options, true);
    return kvs[0] ?? null;
  }

  async list(keys: Keys, options: ListOptions & ReadOptions = {}): Promise<List> {
    return this.range(listRequest(keys, options, this.parts.namespace), options, false);
  }

  scan(keys: Keys, options: ScanOptions & ReadOptions = {}): ScannedKeys {
    const { calls, namespace } = this.parts;
    const { revision, keysOnly } = options;
    const first = listRequest(keys, { revision, keysOnly }, namespace);
    let history: History | undefined;
    return new KeyScan(first, namespace, async (request) => {
      const page = await this.range(request, options, false, true);
      // In another history, the same revision has other keys.
      history ??= calls.histories.current;
      history.check();
      return page;
    });
  }

  async count(keys: Keys, options: GetOptions & ReadOptions = {}): Promise<number> {
    const request = listRequest(keys, { revision: options.revision }, this.parts.namespace);
    return (await this.range({ ...request, countOnly: true }, options, false)).count;
  }

  /** See `Handling` for `isQuick` and `isStreamed`. */
  async range(
    request: RangeRequest,
    options: ReadOptions,
    isQuick: boolean,
    isStreamed = false,
  ): Promise<List> {
    const { calls, namespace } = this.parts;
    const { serializable = false, signal, timeoutMs } = options;
    const message = { ...request, serializable };
    const handling = {
      signal,
      timeoutMs,
      isQuick,
      isStreamed,
      needsLeader: !serializable,
      isLinearizable: !serializable,
    };
    return listOf(await calls.repeatable(KVDefinition, methods.range, message, handling), namespace);
  }

  async put(key: Bytes, value: Bytes, options: PutOptions & CallOptions = {}): Promise<PutResult> {
    const { calls, namespace } = this.parts;
    const request = putRequest(key, value, options, namespace);
    return putResultOf(await calls.once(KVDefinition, methods.put, request, handlingOf(options)), namespace);
  }

  async delete(keys: Keys, options: DeleteOptions & CallOptions = {}): Promise<DeleteResult> {
    const { calls, namespace } = this.parts;
    const request = deleteRequest(keys, options, namespace);
    const response = await calls.once(KVDefinition, methods.deleteRange, request, handlingOf(options));
    return deleteResultOf(response, namespace);
  }

  txn(): Txn {
    const { namespace } = this.parts;
    return beginTxn(async (steps, options) => {
      const request = txnRequest(steps, namespace);
      return txnResultOf(steps, await this.execute(request, options, isReadOnly(steps)), namespace);
    });
  }

  /** Set `isRepeatable` if it is safe to execute the transaction more than once. */
  execute(
    request: TxnRequest,
    options: CallOptions,
    isRepeatable: boolean,
    more: Pick<Handling, "isQuick" | "isOrdered"> = {},
  ): Promise<TxnResponse> {
    const { calls } = this.parts;
    // etcd answers a transaction without operations from the member's own state.
    const handling = handlingOf(options, request.success.length + request.failure.length > 0);
    return isRepeatable
      ? calls.repeatable(KVDefinition, methods.txn, request, { ...handling, ...more })
      : calls.once(KVDefinition, methods.txn, request, handling);
  }

  watch(keys: Keys, options: WatchOptions = {}): Watch {
    return this.watchSpan(spanOf(keys, this.parts.namespace), options);
  }

  watchSpan(span: KeySpan, options: WatchOptions): EventQueue {
    const { calls, watches, namespace } = this.parts;
    const { signal, timeoutMs = this.parts.timeoutMs } = options;
    const currentRevision = async (): Promise<number> => {
      const request = rangeRequest({ key: span.key, countOnly: true });
      return (await this.range(request, { signal, timeoutMs: options.timeoutMs }, true)).revision;
    };
    const start = { stream: watches, span, namespaceBytes: namespace.length, currentRevision, timeoutMs };
    return new EventQueue({ ...start, clock: calls.clock, histories: calls.histories }, options);
  }
}

function handlingOf({ signal, timeoutMs }: CallOptions, isLinearizable = true): Handling {
  return { signal, timeoutMs, isLinearizable };
}

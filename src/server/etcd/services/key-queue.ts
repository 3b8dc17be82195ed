// The queue behind a lock or an election, with etcd's keys: everyone who waits has a key under the name, which exists
// no longer than a lease, and the oldest key is at the front. Source: etcd's client/v3/concurrency.

import { bytesEqual, concatBytes } from "../../../base/bytes.js";
import type { CancelSignal } from "../../../base/cancel.js";
import { bytesOfLatin1 } from "../../../base/latin1.js";
import { sleep } from "../../../base/wait.js";
import { GrpcCode, GrpcError } from "../../../transport/grpc/codes.js";
import { Event_EventType as EventType, type KeyValue } from "../../../transport/proto/gen/kv.js";
import {
  Compare,
  Compare_CompareTarget as CompareTarget,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  type RequestOp,
  type ResponseHeader,
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
  type TxnResponse,
} from "../../../transport/proto/gen/rpc.js";
import type { LeaseTimes } from "../../kv/expiry/lease-times.js";
import { type Access, NOTHING, toWrite } from "../../kv/requests/authorize.js";
import { boundsOf } from "../../kv/state/bounds.js";
import type { Watches } from "../../kv/watch/watches.js";
import { CallSignal } from "../calls/call-signal.js";
import { isDenial } from "../calls/errors.js";
import { rangeOf, readsQueue } from "../calls/rules.js";
import type { Asker, StreamCall } from "../calls/service.js";
import { eventsOf } from "./key-events.js";
import type { LeaseService } from "./lease-service.js";
import type { StoreCalls } from "./store-calls.js";

/** Of a lease that the server grants for a client. */
const OWN_TTL = 60;
const SLASH = Uint8Array.of(0x2f);

export interface Ticket {
  readonly name: Uint8Array;
  readonly key: Uint8Array;
  /** The key's create revision, which orders the queue. */
  readonly revision: number;
  readonly lease: bigint;
  /** The client has named no lease, so the call holds the one that was granted for it. */
  readonly ownsLease: boolean;
}

export interface KeyQueueOptions {
  readonly store: StoreCalls;
  readonly watches: Watches;
  readonly access: Pick<Access, "member">;
  readonly leases: LeaseService;
  readonly times: LeaseTimes;
}

export class KeyQueue {
  readonly #options: KeyQueueOptions;

  constructor(options: KeyQueueOptions) {
    this.#options = options;
  }

  /**
   * Resolves when the caller is at the front; with null if its place has been lost. A call that fails leaves the queue.
   * Without a `value`, a place that exists keeps its own.
   */
  async waitForTurn(
    {
      name,
      lease,
      value,
    }: { readonly name: Uint8Array; readonly lease: bigint; readonly value?: Uint8Array },
    call: StreamCall,
  ): Promise<{ readonly place: Ticket; readonly header: ResponseHeader } | null> {
    // The store judges the first step and the last. A denial right after either would leave a key behind.
    call.require(NOTHING);
    const { place, value: before } = await this.#enter(name, lease, value ?? new Uint8Array(0), call);
    try {
      call.require([...readsQueue(place).needs, toWrite(place.key)]);
      if (value !== undefined && !bytesEqual(before, value)) await this.update(place, value, call);
      const header = await this.#reachFront(place, call);
      call.require(NOTHING);
      return header && { place, header };
    } catch (error) {
      // The caller may have lost the right to do this. If it fails too, the place ends with its lease.
      await this.leave(place, { signal: new CallSignal(), caller: this.#options.access.member }).catch(
        () => {},
      );
      throw error;
    }
  }

  /** Takes a place at the end, or finds the one that the lease has already. Lease 0: a new one is granted. */
  async #enter(
    name: Uint8Array,
    lease: bigint,
    value: Uint8Array,
    call: Asker,
  ): Promise<{ readonly place: Ticket; readonly value: Uint8Array }> {
    const id = lease === 0n ? (await this.#options.leases.grant({ ID: 0n, TTL: OWN_TTL }, call)).ID : lease;
    const key = concatBytes([name, SLASH, bytesOfLatin1(id.toString(16))]);
    const put = { requestPut: PutRequest.fromPartial({ key, value, lease: id }) };
    const look = { requestRange: RangeRequest.fromPartial({ key }) };
    const { succeeded, header, responses } = await this.#ifCreated(key, 0, [put], [look], call);
    const found = responses[0]?.responseRange?.kvs[0];
    const revision = succeeded || found === undefined ? header!.revision : found.createRevision;
    return {
      place: { name, key, revision, lease: id, ownsLease: lease === 0n },
      value: found?.value ?? value,
    };
  }

  /**
   * Resolves when the place is at the front. Returns null if the place has been lost. A client's lease is not renewed
   * meanwhile: a client that hangs must lose what it holds, also while its call is waiting.
   */
  async #reachFront(place: Ticket, call: Asker): Promise<ResponseHeader | null> {
    const signal = new CallSignal();
    const onAbort = () => signal.abort();
    call.signal.addEventListener("abort", onAbort);
    if (call.signal.aborted) signal.abort();
    if (place.ownsLease) void this.#renew(place.lease, signal);
    try {
      await this.#waitForOlder(place, {
        signal,
        get caller() {
          return call.caller;
        },
      });
    } finally {
      signal.abort();
      call.signal.removeEventListener("abort", onAbort);
    }
    const revision = await this.#stillThere(place, call);
    return revision === null ? null : this.#options.store.header(revision);
  }

  /** Returns the revision of a state that has the place; null: it has been lost. */
  async #stillThere({ key, revision: created }: Ticket, call: Asker): Promise<number | null> {
    const request = RangeRequest.fromPartial({ key });
    const { response, revision } = await this.#options.store.read({ kind: "range", request }, call);
    return response.kvs[0]?.createRevision === created ? revision : null;
  }

  /**
   * Also resolves when the place is lost. Each place waits only for the one before it, so that a change does not wake
   * everyone.
   */
  async #waitForOlder(place: Ticket, call: Asker): Promise<void> {
    let lost: Promise<true> | undefined;
    for (;;) {
      const [last, at] = await this.#find(place.name, SortOrder.DESCEND, call, place.revision - 1);
      if (last === undefined) return;
      lost ??= this.#waitForLoss(place, call);
      if (await Promise.race([lost, this.#waitForDeletion(last.key, at, call.signal)])) return;
    }
  }

  async #waitForLoss(place: Ticket, call: Asker): Promise<true> {
    for (;;) {
      const at = await this.#stillThere(place, call);
      if (at === null) return true;
      await this.#waitForDeletion(place.key, at, call.signal);
    }
  }

  /** Also resolves if a compaction has removed the changes after revision `after`. */
  async #waitForDeletion(key: Uint8Array, after: number, signal: CancelSignal): Promise<void> {
    const bounds = boundsOf(key, new Uint8Array(0));
    for await (const { type } of eventsOf(this.#options.watches, bounds, after + 1, signal)) {
      if (type === EventType.DELETE) return;
    }
  }

  /** Resolves when the lease has ended, or the signal is aborted. */
  async #renew(lease: bigint, signal: CancelSignal): Promise<void> {
    while (!signal.aborted) {
      // While no leader answers, the lease does not end either.
      const ttl = await this.#options.times.renew(lease, signal).catch(() => 1);
      if (ttl === 0) return;
      await sleep(this.#options.store.clock, (1000 * ttl) / 3, signal);
    }
  }

  /** The place at the front, and the revision of the state that shows it. */
  first(name: Uint8Array, call: Asker): Promise<[KeyValue | undefined, number]> {
    return this.#find(name, SortOrder.ASCEND, call);
  }

  async #find(
    name: Uint8Array,
    sortOrder: 1 | 2,
    call: Asker,
    maxCreateRevision = 0,
  ): Promise<[KeyValue | undefined, number]> {
    const [key, rangeEnd] = rangeOf(name);
    const order = { sortOrder, sortTarget: SortTarget.CREATE, limit: 1, maxCreateRevision };
    const request = RangeRequest.fromPartial({ key, rangeEnd, ...order });
    const { response, revision } = await this.#options.store.read({ kind: "range", request }, call);
    return [response.kvs[0], revision];
  }

  /** Sets the value of a place. Returns null if the place has been lost. */
  async update(
    { key, revision, lease }: Pick<Ticket, "key" | "revision" | "lease">,
    value: Uint8Array,
    call: Asker,
  ): Promise<ResponseHeader | null> {
    // Without a lease, etcd would move the key to a new one that nobody renews.
    const put = { requestPut: PutRequest.fromPartial({ key, value, lease, ignoreLease: lease === 0n }) };
    const { succeeded, header } = await this.#ifCreated(key, revision, [put], [], call);
    return succeeded ? header! : null;
  }

  /** Does nothing if the place has been lost already. */
  async leave({ key, revision }: Pick<Ticket, "key" | "revision">, call: Asker): Promise<ResponseHeader> {
    const remove = { requestDeleteRange: DeleteRangeRequest.fromPartial({ key }) };
    return (await this.#ifCreated(key, revision, [remove], [], call)).header!;
  }

  /** Does `success` if the key's create revision is this one; 0: if there is no such key. */
  #ifCreated(
    key: Uint8Array,
    createRevision: number,
    success: RequestOp[],
    failure: RequestOp[],
    call: Asker,
  ): Promise<TxnResponse> {
    const compare = [Compare.fromPartial({ key, target: CompareTarget.CREATE, createRevision })];
    const request = { compare, success, failure };
    return this.#options.store.change({ kind: "txn", request }, call).catch(withoutCode);
  }
}

/** etcd's services for locks and elections pass on the text of the store's refusals, but not their code. */
export function withoutCode(error: unknown): never {
  const isRefusal =
    error instanceof GrpcError &&
    !isDenial(error) &&
    (error.code === GrpcCode.invalidArgument || error.code === GrpcCode.notFound);
  throw isRefusal ? new GrpcError(GrpcCode.unknown, error.message) : error;
}

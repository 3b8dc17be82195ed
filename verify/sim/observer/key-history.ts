// Every change of a key that the cluster has executed, worked out from its commands alone: what watches must deliver.
import { latin1OfBytes } from "../../../src/base/latin1.js";
import { type Bounds, boundsOf } from "../../../src/server/kv/state/bounds.js";
import type { KvCommand, KvResult } from "../../../src/server/kv/state/commands.js";
import type { GrantedLease } from "../../../src/server/kv/state/leases.js";
import { FIRST_REVISION } from "../../../src/server/kv/state/mvcc-store.js";
import type {
  DeleteRangeRequest,
  PutRequest,
  TxnRequest,
  TxnResponse,
} from "../../../src/transport/proto/gen/rpc.js";

export interface KeyChange {
  readonly revision: number;
  readonly key: string;
  /** Null: the key was deleted. */
  readonly value: string | null;
  readonly createRevision: number;
  readonly version: number;
  readonly lease: bigint;
  /** The change before, if the key existed. */
  readonly before: KeyChange | null;
}

export class KeyHistory {
  /** In order; those of one revision in the order of their execution. */
  readonly #changes: KeyChange[] = [];
  /** The last change of each key that exists. */
  readonly #present = new Map<string, KeyChange>();
  /** The number of the grant of each lease. */
  readonly #leases = new Map<bigint, number>();
  /** The lease of each key that has one: that of its last put. */
  readonly #leaseOf = new Map<string, bigint>();
  #grants = 0;
  revision = FIRST_REVISION;
  /** Revisions below this one have been compacted. */
  compactRevision = 0;

  /**
   * Commands must arrive in the order of their execution, each once. Returns the keys that were deleted with expired
   * leases, for each revision.
   */
  add(command: KvCommand, result: KvResult): readonly (readonly string[])[] {
    if (result.kind === "refused") return [];
    let expired: readonly (readonly string[])[] = [];
    if (command.kind === "leaseGrant") {
      this.#grants += 1;
      this.#leases.set(command.request.ID, this.#grants);
    }
    if (result.kind === "leaseExpiry" && result.ended > 0 && command.kind === "leaseExpiry")
      expired = this.#expire(command.leases, command.inOneRevision === true);
    if (command.kind === "leaseRevoke") {
      const id = command.request.ID;
      this.#expire([{ id, grant: this.#leases.get(id)! }], false);
    }
    if (command.kind === "compact") this.compactRevision = command.request.revision;
    if (command.kind === "put") this.#put(command.request);
    if (command.kind === "deleteRange") this.#delete(command.request);
    if (command.kind === "txn" && result.kind === "txn") this.#txn(command.request, result.response);
    this.revision = Math.max(this.revision, this.#changes.at(-1)?.revision ?? 0);
    return expired;
  }

  #txn({ success, failure }: TxnRequest, { succeeded, responses }: TxnResponse): void {
    for (const [i, { requestPut, requestDeleteRange, requestTxn }] of (succeeded
      ? success
      : failure
    ).entries()) {
      if (requestPut !== undefined) this.#put(requestPut);
      if (requestDeleteRange !== undefined) this.#delete(requestDeleteRange);
      if (requestTxn !== undefined) this.#txn(requestTxn, responses[i]!.responseTxn!);
    }
  }

  #expire(leases: readonly GrantedLease[], inOneRevision: boolean): string[][] {
    const deleted: string[][] = [];
    for (const { id, grant } of leases) {
      if (this.#leases.get(id) !== grant) continue;
      this.#leases.delete(id);
      const keys = [...this.#leaseOf.keys()].filter((key) => this.#leaseOf.get(key) === id).sort();
      if (keys.length === 0) continue;
      for (const key of keys) this.#remove(key);
      deleted.push(keys);
      if (!inOneRevision) this.revision += 1;
    }
    return inOneRevision && deleted.length > 0 ? [deleted.flat()] : deleted;
  }

  #put({ key, value, lease }: PutRequest): void {
    const name = latin1OfBytes(key);
    if (lease === 0n) this.#leaseOf.delete(name);
    else this.#leaseOf.set(name, lease);
    const revision = this.revision + 1;
    const before = this.#present.get(name) ?? null;
    const createRevision = before?.createRevision ?? revision;
    const version = (before?.version ?? 0) + 1;
    const change = {
      revision,
      key: name,
      value: latin1OfBytes(value),
      createRevision,
      version,
      lease,
      before,
    };
    this.#present.set(name, change);
    this.#changes.push(change);
  }

  #delete({ key, rangeEnd }: DeleteRangeRequest): void {
    const bounds = boundsOf(key, rangeEnd);
    for (const name of [...this.#present.keys()].filter((one) => contains(bounds, one)).sort())
      this.#remove(name);
  }

  #remove(key: string): void {
    const before = this.#present.get(key)!;
    this.#present.delete(key);
    this.#leaseOf.delete(key);
    const revision = this.revision + 1;
    this.#changes.push({ revision, key, value: null, createRevision: 0, version: 0, lease: 0n, before });
  }

  /** The changes after revision `after`, up to revision `upTo`. */
  between(after: number, upTo: number): readonly KeyChange[] {
    return this.#changes.slice(this.#firstAfter(after), this.#firstAfter(upTo));
  }

  #firstAfter(revision: number): number {
    let low = 0;
    let high = this.#changes.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#changes[middle]!.revision <= revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

export function contains({ start, end, isSingle }: Bounds, key: string): boolean {
  return isSingle ? key === start : key >= start && (end === null || key < end);
}

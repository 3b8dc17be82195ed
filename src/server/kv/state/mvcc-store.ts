// The state: an index, the leases, the sessions of clients, the users, and the records since the last
// compaction. Each change takes the next main revision, the sub revision numbers its parts, and nothing is ever
// overwritten. Revisions are numbered as in etcd. A change may pause, so all other readers stay at or below `revision`.

import { assert } from "../../../base/assert.js";
import { ByteBlocks } from "../../../base/byte-blocks.js";
import { latin1OfBytes } from "../../../base/latin1.js";
import type { KeyValue } from "../../../transport/proto/gen/kv.js";
import { Overlay } from "../records/overlay.js";
import { type RecordStore, recordName, StoreCorrupt } from "../records/record-store.js";
import { type DigestLanes, RunningDigest } from "../records/running-digest.js";
import { STORE_SIZES, type StoreSizes } from "../sizes.js";
import { Accounts } from "./accounts.js";
import { ClientSessions } from "./client-sessions.js";
import { ClusterLimits } from "./cluster-limits.js";
import type { KvRefusal } from "./commands.js";
import { type KeyIndex, NO_KEY } from "./key-index.js";
import type { Lease } from "./lease.js";
import { type GrantedLease, type LeaseCheckpoint, Leases } from "./leases.js";
import { decodePut, encodePut, encodeTombstone } from "./record.js";

/** A fresh store is at revision 1, so its first change creates revision 2. */
export const FIRST_REVISION = 1;
/** Nothing has been compacted yet. As in etcd this is less than 0, so that a compaction at 0 succeeds once. */
export const NEVER_COMPACTED = -1;

export class MvccStore {
  readonly index: KeyIndex;
  readonly leases: Leases;
  readonly sessions: ClientSessions;
  readonly limits: ClusterLimits = new ClusterLimits(this);
  /** Filled by whoever loads the state. */
  readonly accounts = new Accounts();
  readonly overlay: Overlay;
  readonly sizes: StoreSizes;
  /** Covers every change since the cluster was created. */
  readonly digest: RunningDigest;
  readonly #records: RecordStore;
  readonly #blocks = new ByteBlocks();
  /** Revision of the last complete change. */
  revision: number;
  compactRevision: number;
  /** Number of records added to the index one by one, while it was loaded and since. */
  indexed: number;
  /** Number of parts that the change in progress has so far. */
  private parts = 0;
  private isChanging = false;
  /** `index.live` when the change in progress began. */
  private liveBefore = 0;

  constructor(
    records: RecordStore,
    index: KeyIndex,
    revision: number,
    compactRevision: number,
    digest: DigestLanes,
    indexed = 0,
    leases = new Leases(),
    sessions = new ClientSessions(),
    sizes = STORE_SIZES,
  ) {
    this.sizes = sizes;
    this.#records = records;
    this.index = index;
    this.leases = leases;
    this.sessions = sessions;
    this.overlay = new Overlay(revision + 1);
    this.digest = new RunningDigest(digest);
    this.revision = revision;
    this.compactRevision = compactRevision;
    this.indexed = indexed;
  }

  /** Number of keys at `revision`. */
  get liveKeys(): number {
    return this.isChanging ? this.liveBefore : this.index.live;
  }

  /** The revision that the change in progress sees, including what it has done so far. */
  get readRevision(): number {
    return this.parts > 0 ? this.revision + 1 : this.revision;
  }

  beginChange(): void {
    assert(!this.isChanging, "only one change at a time");
    this.isChanging = true;
    this.liveBefore = this.index.live;
  }

  /** A change that changed nothing does not take a revision. */
  endChange(): void {
    assert(this.isChanging, "a change is in progress");
    this.isChanging = false;
    if (this.parts > 0) this.revision += 1;
    this.parts = 0;
  }

  /** Returns why a read at `revision` is refused, or null if it is allowed. 0 or less means the newest revision. */
  refusesRead(revision: number): KvRefusal | null {
    if (revision <= 0) return null;
    if (revision > this.revision) return "futureRevision";
    return revision < this.compactRevision ? "compacted" : null;
  }

  /** Reads the put whose record is at this revision. */
  read(main: number, sub: number): KeyValue {
    return putOf(this.overlay.read(main, sub) ?? this.#records.read(main, sub), main, sub);
  }

  /** Like `read`, but key and value are valid only until the store is used again. */
  peek(main: number, sub: number): KeyValue {
    return putOf(this.overlay.read(main, sub) ?? this.#records.peek(main, sub), main, sub);
  }

  /** The current state of the key, including the change in progress; undefined if it does not exist. */
  get(key: Uint8Array): KeyValue | undefined {
    const id = this.index.find(latin1OfBytes(key));
    if (id === NO_KEY || !this.index.isLiveAt(id, this.readRevision)) return undefined;
    return this.read(this.index.foundMain, this.index.foundSub);
  }

  has(key: Uint8Array): boolean {
    const id = this.index.find(latin1OfBytes(key));
    return id !== NO_KEY && this.index.isLive(id);
  }

  /** Adds a put to the change in progress. Returns its main revision. */
  put(key: Uint8Array, value: Uint8Array, lease: bigint): number {
    assert(this.isChanging, "a put is part of a change");
    const main = this.revision + 1;
    const sub = this.parts;
    const name = latin1OfBytes(key);
    const id = this.index.put(name, main, sub);
    this.index.setValueLength(id, value.length);
    this.leases.attach(name, id, lease);
    this.limits.add(key.length + value.length);
    const created = this.index.created(id);
    const version = this.index.version(id);
    this.#append(main, sub, encodePut(this.#blocks, main, sub, key, created, version, lease, value));
    return main;
  }

  /** Adds a change of another store, which may have compacted the earlier ones of its key. Version 0 is a deletion. */
  copy({ key, createRevision, version, lease, value }: KeyValue): void {
    assert(this.isChanging, "a copy is part of a change");
    const main = this.revision + 1;
    const sub = this.parts;
    const name = latin1OfBytes(key);
    if (version === 0) {
      this.leases.detach(this.index.find(name));
      this.index.restoreDelete(name, main, sub);
      this.#appendTombstone([name]);
      return;
    }
    const id = this.index.restorePut(name, main, sub, createRevision, version);
    this.index.setValueLength(id, value.length);
    this.leases.attach(name, id, lease);
    this.limits.add(key.length + value.length);
    this.#append(main, sub, encodePut(this.#blocks, main, sub, key, createRevision, version, lease, value));
  }

  /** Adds the deletion of a key that exists to the change in progress. `id` is its entry in the index. */
  delete(key: string, id: number): void {
    assert(this.isChanging, "a delete is part of a change");
    this.leases.detach(id);
    this.index.delete(key, id, this.revision + 1, this.parts);
    this.#appendTombstone([key]);
  }

  /** The same for keys whose leases end, with one record for all. */
  deleteLeased(keys: readonly string[], ids: readonly number[]): void {
    assert(this.isChanging, "a delete is part of a change");
    for (let i = 0; i < keys.length; i += 1) {
      this.leases.release(ids[i]!);
      this.index.delete(keys[i]!, ids[i]!, this.revision + 1, this.parts);
    }
    this.#appendTombstone(keys);
  }

  /** The index already has these deletions, at the revision of the next part. */
  #appendTombstone(keys: readonly string[]): void {
    const main = this.revision + 1;
    const sub = this.parts;
    for (const key of keys) this.limits.add(key.length);
    this.#append(main, sub, encodeTombstone(this.#blocks, main, sub, keys));
  }

  #append(main: number, sub: number, sealed: Uint8Array): void {
    this.overlay.append(main, sub, sealed);
    this.digest.record(sealed);
    this.indexed += 1;
    this.parts += 1;
  }

  /** No lease with this id may exist. */
  grantLease(id: bigint, ttl: number, owner = 0): void {
    this.leases.grant(id, ttl, owner);
    this.digest.leaseGrant(id, ttl, owner);
  }

  /** The change in progress must also delete its keys. */
  endLease(lease: Lease): void {
    this.leases.end(lease);
    this.digest.leaseEnd(lease.grant);
  }

  /**
   * Called when a leader starts to keep the time of all leases. It has no effect if a leader with a higher ballot has
   * done so already.
   */
  beginLeaseTimes(ballot: number): void {
    if (ballot > this.leases.begun) this.#setLeaseTimes(ballot);
  }

  /** To be called when the state becomes that of a new cluster, whose ballots may be lower if a clock was wrong. */
  forgetLeaseTimes(): void {
    if (this.leases.begun > 0) this.#setLeaseTimes(0);
  }

  #setLeaseTimes(ballot: number): void {
    this.leases.begun = ballot;
    this.digest.leaseTimes(ballot);
  }

  /**
   * The leases to end of those that have expired according to the leader with this ballot: none once another leader has
   * begun to keep the time (F18), and none that was granted again.
   */
  expiredLeases(ballot: number, expired: readonly GrantedLease[]): ReadonlySet<Lease> {
    const leases = new Set<Lease>();
    if (ballot !== this.leases.begun) return leases;
    for (const { id, grant } of expired) {
      const lease = this.leases.get(id);
      if (lease?.grant === grant) leases.add(lease);
    }
    return leases;
  }

  /**
   * Notes the time that leases have left according to the leader with this ballot. A checkpoint that is late has no
   * effect, because a renewal may have been answered since.
   */
  checkpointLeases(ballot: number, number: number, checkpoints: readonly LeaseCheckpoint[]): void {
    if (this.leases.begun !== ballot || number <= this.leases.lastCheckpoint) return;
    this.leases.lastCheckpoint = number;
    for (const checkpoint of checkpoints) {
      if (!this.leases.has(checkpoint)) continue;
      this.leases.checkpoint(checkpoint);
      this.digest.leaseCheckpoint(checkpoint.grant, checkpoint.remainingMs);
    }
  }

  /** Skips `count` revisions, and compacts at the new one. For the state of a new cluster, before its first change. */
  bumpRevision(count: number): void {
    this.skipTo(this.revision + count);
    this.compact(this.revision);
  }

  /** Goes on after `revision`. The same command must compact what it skips. */
  skipTo(revision: number): void {
    assert(!this.isChanging, "revisions are skipped between two changes");
    this.revision = revision;
    this.overlay.skipTo(revision + 1);
  }

  /** Makes revisions below `revision` unreadable. Their records are freed later, which has no visible effect. */
  compact(revision: number): KvRefusal | null {
    if (revision <= this.compactRevision) return "compacted";
    if (revision > this.revision) return "futureRevision";
    this.compactRevision = revision;
    this.digest.compaction(revision);
    return null;
  }
}

function putOf(body: Uint8Array | undefined, main: number, sub: number): KeyValue {
  if (body === undefined) throw new StoreCorrupt(`${recordName(main, sub)} is missing`);
  return decodePut(body, main, sub);
}

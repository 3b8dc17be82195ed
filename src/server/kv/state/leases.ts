// The leases and the keys that are attached to them. When a lease ends is not part of the state: the leader keeps the
// time (`lease-keeper.ts`). Rule: a key is only ever attached to a lease that exists.
import { assert } from "../../../base/assert.js";
import { doublingBounds, Histogram } from "../../../base/histogram.js";
import type { Journaled } from "../records/journal.js";
import { type KeyIndex, NO_KEY } from "./key-index.js";
import type { KeyMap } from "./key-map.js";
import { Lease } from "./lease.js";

/** What the journal and a snapshot have of a lease that exists: its grant, and perhaps a checkpoint. */
export type StoredLease =
  (Pick<Lease, "id" | "ttl" | "grant"> & { readonly owner?: number }) | LeaseCheckpoint;

/** A bigint is the id of a lease that has ended. */
export type LeaseChange = StoredLease | bigint;

/** What identifies one lease for ever. */
export type GrantedLease = Pick<Lease, "id" | "grant">;

/** The time that the next leader gives a lease in place of its TTL. 0 removes the checkpoint. */
export interface LeaseCheckpoint extends GrantedLease {
  readonly remainingMs: number;
}

/** Length of a grant or a checkpoint in the journal. */
const STORED_BYTES = 16;

/** For the metrics, in seconds, as in etcd. */
const TTL_BOUNDS = doublingBounds(1, 24);

export class Leases implements Journaled<LeaseChange> {
  /** In the order in which they were granted. */
  readonly #leases = new Map<bigint, Lease>();
  readonly #checkpoints = new Map<bigint, LeaseCheckpoint>();
  /** By the number of a key's entry in the index. */
  readonly #ofEntry = new Map<number, Lease>();
  /** The number of leases by the id of their owner. */
  readonly #ofOwner = new Map<number, number>();
  /** Changes that no commit contains yet. */
  #uncommitted: LeaseChange[] = [];
  /** Number of the last grant. */
  lastGrant: number;
  /** Ballot of the last leader that began to keep the time; 0: none has. */
  begun: number;
  /** Number of the last command with checkpoints that took effect. */
  lastCheckpoint: number;
  /** TTLs of the leases granted, and how many leases have ended, since this program has had the state. */
  readonly ttls = new Histogram(TTL_BOUNDS);
  ended = 0;
  /** Called after every grant. */
  onGrant: (lease: Lease) => void = () => {};

  constructor(lastGrant = 0, begun = 0, lastCheckpoint = 0) {
    this.lastGrant = lastGrant;
    this.begun = begun;
    this.lastCheckpoint = lastCheckpoint;
  }

  /** Whether leases have been used in this cluster. */
  get areUsed(): boolean {
    return this.lastGrant > 0 || this.begun > 0;
  }

  get size(): number {
    return this.#leases.size;
  }

  get journalBytes(): number {
    return (this.#leases.size + this.#checkpoints.size) * STORED_BYTES;
  }

  get uncommitted(): number {
    return this.#uncommitted.length;
  }

  get(id: bigint): Lease | undefined {
    return this.#leases.get(id);
  }

  /** Whether this very lease still exists, and not only one with the same id. */
  has({ id, grant }: GrantedLease): boolean {
    return this.#leases.get(id)?.grant === grant;
  }

  values(): IterableIterator<Lease> {
    return this.#leases.values();
  }

  /** In the order in which they were granted. */
  ids(): bigint[] {
    return [...this.#leases.keys()];
  }

  all(): StoredLease[] {
    return [...this.#leases.values(), ...this.#checkpoints.values()];
  }

  /** The time that the lease had left at its checkpoint; undefined: it has none. */
  remainingMs(id: bigint): number | undefined {
    return this.#checkpoints.get(id)?.remainingMs;
  }

  /** The lease must exist. */
  checkpoint(checkpoint: LeaseCheckpoint): void {
    this.restore(checkpoint);
    this.#uncommitted.push(checkpoint);
  }

  /** The lease of the key with this entry; 0: none. */
  of(entry: number): bigint {
    return this.#ofEntry.get(entry)?.id ?? 0n;
  }

  countOf(owner: number): number {
    return this.#ofOwner.get(owner) ?? 0;
  }

  #add(lease: Lease): void {
    this.#leases.set(lease.id, lease);
    if (lease.owner !== 0) this.#ofOwner.set(lease.owner, this.countOf(lease.owner) + 1);
  }

  #remove(id: bigint): void {
    const owner = this.#ofOwner.size === 0 ? 0 : (this.#leases.get(id)?.owner ?? 0);
    if (this.countOf(owner) > 1) this.#ofOwner.set(owner, this.countOf(owner) - 1);
    else this.#ofOwner.delete(owner);
    this.#leases.delete(id);
  }

  grant(id: bigint, ttl: number, owner = 0): void {
    assert(!this.#leases.has(id), "a lease that is granted does not exist yet");
    this.lastGrant += 1;
    const lease = new Lease(id, ttl, this.lastGrant, owner);
    this.#add(lease);
    this.#uncommitted.push(lease);
    this.ttls.observe(ttl);
    this.onGrant(lease);
  }

  /** The same change must delete its keys, and pass them to `release`. */
  end(lease: Lease): void {
    this.restore(lease.id);
    this.#uncommitted.push(lease.id);
    this.ended += 1;
    lease.hasEnded = true;
  }

  /** Called when a key is deleted because its lease ends. */
  release(entry: number): void {
    this.#ofEntry.delete(entry);
  }

  /** Called for every put; `id` 0: without a lease. */
  attach(key: string, entry: number, id: bigint): void {
    const before = this.#ofEntry.get(entry);
    if (before?.id === id) return;
    if (before !== undefined) this.detach(entry);
    if (id === 0n) return;
    const lease = this.#leases.get(id);
    assert(lease !== undefined, "a key is attached to a lease that exists");
    lease.add(key, entry);
    this.#ofEntry.set(entry, lease);
  }

  /** Called for every other delete. */
  detach(entry: number): void {
    const lease = this.#ofEntry.get(entry);
    if (lease === undefined) return;
    lease.delete(entry);
    this.#ofEntry.delete(entry);
  }

  takeUncommitted(): LeaseChange[] {
    const changes = this.#uncommitted;
    this.#uncommitted = [];
    return changes;
  }

  /** The commit that took these changes has failed. */
  notCommitted(changes: readonly LeaseChange[]): void {
    this.#uncommitted = [...changes, ...this.#uncommitted];
  }

  /** Repeats a change that was read from the store or a snapshot. */
  restore(change: LeaseChange): void {
    if (typeof change === "bigint") {
      this.#remove(change);
      this.#checkpoints.delete(change);
    } else if ("ttl" in change) this.#add(new Lease(change.id, change.ttl, change.grant, change.owner));
    else if (change.remainingMs === 0) this.#checkpoints.delete(change.id);
    else this.#checkpoints.set(change.id, change);
  }

  /** Attaches keys when the state is loaded. Returns false if one has a lease that does not exist. */
  restoreKeys(leaseOfKey: KeyMap<bigint>, index: KeyIndex): boolean {
    for (const [key, id] of leaseOfKey) {
      if (!this.#leases.has(id)) return false;
      const entry = index.find(key);
      assert(entry !== NO_KEY, "a key with a lease is in the index");
      this.attach(key, entry, id);
    }
    return true;
  }
}

// A lease and the keys that are attached to it. They are known by their entries in the index, because finding a key by
// its text takes longer than deleting it.
import { NO_KEY } from "./key-index.js";

/** In seconds; about 285 years. */
export const MAX_LEASE_TTL = 9_000_000_000;

export class Lease {
  readonly id: bigint;
  /** In seconds, as granted. */
  readonly ttl: number;
  /** Counts all grants since the cluster was created, to tell leases apart that had the same id one after the other. */
  readonly grant: number;
  /** The id of the user that it was granted to; 0 if authentication was off. */
  readonly owner: number;
  hasEnded = false;
  /** No key of it is outside of these. Deleted keys may have left them further apart than necessary. */
  lowest = "";
  highest = "";
  /** The first key. Most leases have no other, and a map for it would be slow and large. */
  #entry = NO_KEY;
  #key = "";
  #others: Map<number, string> | null = null;

  constructor(id: bigint, ttl: number, grant: number, owner = 0) {
    this.id = id;
    this.ttl = ttl;
    this.grant = grant;
    this.owner = owner;
  }

  /** Number of its keys. */
  get size(): number {
    return (this.#entry === NO_KEY ? 0 : 1) + (this.#others?.size ?? 0);
  }

  add(key: string, entry: number): void {
    if (this.lowest === "" || key < this.lowest) this.lowest = key;
    if (key > this.highest) this.highest = key;
    if (this.#entry === NO_KEY) {
      this.#entry = entry;
      this.#key = key;
    } else {
      this.#others ??= new Map();
      this.#others.set(entry, key);
    }
  }

  delete(entry: number): void {
    if (this.#entry === entry) {
      this.#entry = NO_KEY;
      this.#key = "";
    } else {
      this.#others?.delete(entry);
    }
  }

  /** A copy of its keys, in no particular order. It takes a few nanoseconds for each. */
  keys(): string[] {
    const keys = this.#others === null ? [] : [...this.#others.values()];
    if (this.#entry !== NO_KEY) keys.push(this.#key);
    return keys;
  }

  /** The entries of `keys`, in the same order. */
  entries(): number[] {
    const entries = this.#others === null ? [] : [...this.#others.keys()];
    if (this.#entry !== NO_KEY) entries.push(this.#entry);
    return entries;
  }
}

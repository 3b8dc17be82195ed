// A lease and the keys that are attached to it. They are known by their entries in the index, because finding a key by
// its text takes longer than deleting it.
import { NO_KEY } from "./key-index.js";

/** Called with a key and the number of its entry. */
export type VisitKey = (key: string, entry: number) => void;

export class Lease {
  readonly id: bigint;
  /** In seconds, as granted. */
  readonly ttl: number;
  /** Counts all grants since the cluster was created, to tell leases apart that had the same id one after the other. */
  readonly grant: number;
  hasEnded = false;
  /** The first key. Most leases have no other, and a map for it would be slow and large. */
  #entry = NO_KEY;
  #key = "";
  #others: Map<number, string> | null = null;

  constructor(id: bigint, ttl: number, grant: number) {
    this.id = id;
    this.ttl = ttl;
    this.grant = grant;
  }

  /** Number of its keys. */
  get size(): number {
    return (this.#entry === NO_KEY ? 0 : 1) + (this.#others?.size ?? 0);
  }

  add(key: string, entry: number): void {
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

  /** Visits the keys in order. They may be deleted meanwhile. */
  forEachKey(visit: VisitKey): void {
    if (this.#others === null || this.#others.size === 0) {
      if (this.#entry !== NO_KEY) visit(this.#key, this.#entry);
      return;
    }
    const keys = [...this.#others];
    if (this.#entry !== NO_KEY) keys.push([this.#entry, this.#key]);
    keys.sort(([, a], [, b]) => (a < b ? -1 : 1));
    for (const [entry, key] of keys) visit(key, entry);
  }
}

// A bounded cache. It evicts the oldest entry, unless that was used since its last turn (the "second chance" policy),
// so a hit costs no reordering.

/** The last three fields belong to the cache. An object around each entry would cost every lookup a read of memory. */
export interface Cached {
  readonly id: string;
  weight: number;
  isUsed: boolean;
  /** Set to null when it leaves the cache. */
  value: unknown;
}

export class Cache<Entry extends Cached> {
  readonly #capacity: () => number;
  readonly #entries = new Map<string, Entry>();
  /** Kept, because a new iterator would first have to skip every deleted entry. */
  #oldest: Iterator<Entry> | undefined;
  #weight = 0;

  constructor(capacity: () => number) {
    this.#capacity = capacity;
  }

  get(id: string): Entry | undefined {
    const entry = this.#entries.get(id);
    if (entry !== undefined) entry.isUsed = true;
    return entry;
  }

  /** Its id must not be here. `weight` is at least 1. */
  add(entry: Entry, weight: number): void {
    this.#entries.set(entry.id, entry);
    entry.isUsed = false;
    entry.weight = weight;
    this.#grow(weight);
  }

  /** Does nothing for an entry that has been evicted. */
  reweigh(entry: Entry, weight: number): void {
    const before = entry.weight;
    if (before === 0 || before === weight) return;
    entry.weight = weight;
    this.#grow(weight - before);
  }

  #grow(by: number): void {
    this.#weight += by;
    while (this.#weight > this.#capacity()) this.#evict();
  }

  #evict(): void {
    this.#oldest ??= this.#entries.values();
    const entry = this.#oldest.next().value as Entry;
    this.#entries.delete(entry.id);
    if (entry.isUsed) this.#entries.set(entry.id, entry);
    else {
      this.#weight -= entry.weight;
      entry.weight = 0;
      entry.value = null;
    }
    entry.isUsed = false;
  }
}

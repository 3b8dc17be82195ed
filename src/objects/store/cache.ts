// A bounded cache. It evicts the oldest entry, unless that was used since its last turn (the "second chance" policy),
// so a hit costs no reordering. Once it is full, most new entries only pass through. Otherwise a load that does not fit
// would replace all entries again and again, each just old enough to be expensive for the garbage collector.

/** A full cache keeps one in this many new entries, so a popular object gets in after a few misses. */
const STAYING = 8;
/** More than the commands that are usually in flight. */
const MOST_PASSING = 512;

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
  /** Their ids, oldest first. Some may have been evicted already. */
  readonly #passing: string[] = [];
  #arrivals = 0;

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
    this.#arrivals = (this.#arrivals + 1) % STAYING;
    if (this.#arrivals > 0 && this.#weight + weight > this.#capacity()) this.#passing.push(entry.id);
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
    const passed = this.#passing.length > MOST_PASSING && this.#entries.get(this.#passing.shift() as string);
    if (passed) this.#remove(passed);
    while (this.#weight > this.#capacity()) this.#evictOldest();
  }

  #evictOldest(): void {
    this.#oldest ??= this.#entries.values();
    const entry = this.#oldest.next().value as Entry;
    if (!entry.isUsed) {
      this.#remove(entry);
      return;
    }
    entry.isUsed = false;
    this.#entries.delete(entry.id);
    this.#entries.set(entry.id, entry);
  }

  #remove(entry: Entry): void {
    this.#entries.delete(entry.id);
    this.#weight -= entry.weight;
    entry.weight = 0;
    entry.value = null;
  }
}

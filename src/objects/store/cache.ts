// A bounded cache. It evicts the oldest entry, unless that was used since its last turn (the "second chance" policy),
// so a hit costs no reordering.

interface Entry<Value> {
  value: Value;
  weight: number;
  isUsed: boolean;
}

export class Cache<Value> {
  readonly #capacity: () => number;
  readonly #entries = new Map<string, Entry<Value>>();
  /** Kept, because a new iterator would first have to skip every deleted entry. */
  #oldest: Iterator<[string, Entry<Value>]> | undefined;
  #weight = 0;

  constructor(capacity: () => number) {
    this.#capacity = capacity;
  }

  get(id: string): Value | undefined {
    const entry = this.#entries.get(id);
    if (entry !== undefined) entry.isUsed = true;
    return entry?.value;
  }

  /** `weight` is at least 1. */
  set(id: string, value: Value, weight: number): void {
    const entry = this.#entries.get(id);
    this.#weight += weight - (entry?.weight ?? 0);
    if (entry === undefined) this.#entries.set(id, { value, weight, isUsed: false });
    else {
      entry.value = value;
      entry.weight = weight;
    }
    while (this.#weight > this.#capacity()) this.#evict();
  }

  #evict(): void {
    this.#oldest ??= this.#entries.entries();
    const [id, entry] = this.#oldest.next().value as [string, Entry<Value>];
    this.#entries.delete(id);
    if (entry.isUsed) this.#entries.set(id, entry);
    else this.#weight -= entry.weight;
    entry.isUsed = false;
  }
}

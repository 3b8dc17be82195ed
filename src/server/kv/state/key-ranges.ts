// A set of key ranges, merged where they overlap. It holds the keys that a user may read or write, or that a
// transaction deletes.

export class KeyRanges {
  /**
   * Ascending and disjoint: range i goes from `#starts[i]` up to but not including `#ends[i]`. Only the last range may
   * have no end (null).
   */
  readonly #starts: string[] = [];
  readonly #ends: (string | null)[] = [];

  /** Ignores a range that does not end after its start. */
  add(start: string, end: string | null): void {
    if (end !== null && end <= start) return;
    let from = this.#countStartsUpTo(start);
    const before = this.#ends[from - 1];
    if (from > 0 && (before === null || before! >= start)) from -= 1;
    const to = end === null ? this.#starts.length : this.#countStartsUpTo(end);
    let low = start;
    let high = end;
    if (from < to) {
      if (this.#starts[from]! < low) low = this.#starts[from]!;
      const last = this.#ends[to - 1]!;
      if (high !== null && (last === null || last > high)) high = last;
    }
    this.#starts.splice(from, to - from, low);
    this.#ends.splice(from, to - from, high);
  }

  addAll(other: KeyRanges): void {
    for (let i = 0; i < other.#starts.length; i += 1) this.add(other.#starts[i]!, other.#ends[i]!);
  }

  has(key: string): boolean {
    return this.firstMissing(key) !== key;
  }

  /** The first key from this one on that it lacks; null if it has them all. */
  firstMissing(key: string): string | null {
    const i = this.#countStartsUpTo(key) - 1;
    if (i < 0) return key;
    const end = this.#ends[i]!;
    return end === null || key < end ? end : key;
  }

  #countStartsUpTo(key: string): number {
    let low = 0;
    let high = this.#starts.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#starts[middle]! <= key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

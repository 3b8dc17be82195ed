// Sets of values by name. A name without values takes no room.

const NONE: ReadonlySet<never> = new Set();

export class Groups<T> {
  readonly #sets = new Map<string, Set<T>>();

  get(name: string): ReadonlySet<T> {
    return this.#sets.get(name) ?? NONE;
  }

  add(name: string, value: T): void {
    this.#sets.set(name, (this.#sets.get(name) ?? new Set<T>()).add(value));
  }

  delete(name: string, value: T): void {
    const set = this.#sets.get(name);
    if (set?.delete(value) && set.size === 0) this.#sets.delete(name);
  }

  /** The first value of the first name, which then becomes the last. So the names take turns. */
  nextInTurn(): T | undefined {
    for (const [name, set] of this.#sets) {
      this.#sets.delete(name);
      this.#sets.set(name, set);
      return set.values().next().value;
    }
    return undefined;
  }
}

// A map for keys that clients choose. V8 hashes a long string by its length alone, so in a `Map` each lookup would
// compare such a key with all others of its length. These keys are looked up piece by piece instead.

/** The longest string that V8 hashes by its content. */
const PIECE = 16_383;

export class KeyMap<Value> {
  readonly #short = new Map<string, Value>();
  /** The rests of longer keys, by their first piece. */
  #long: Map<string, KeyMap<Value>> | null = null;

  get isEmpty(): boolean {
    return this.#short.size === 0 && !this.#long?.size;
  }

  get(key: string): Value | undefined {
    if (key.length <= PIECE) return this.#short.get(key);
    return this.#long?.get(key.slice(0, PIECE))?.get(key.slice(PIECE));
  }

  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  set(key: string, value: Value): void {
    if (key.length <= PIECE) {
      this.#short.set(key, value);
      return;
    }
    const first = key.slice(0, PIECE);
    this.#long ??= new Map();
    const rests = this.#long.get(first) ?? new KeyMap<Value>();
    this.#long.set(first, rests);
    rests.set(key.slice(PIECE), value);
  }

  delete(key: string): void {
    if (key.length <= PIECE) {
      this.#short.delete(key);
      return;
    }
    const first = key.slice(0, PIECE);
    const rests = this.#long?.get(first);
    rests?.delete(key.slice(PIECE));
    if (rests?.isEmpty) this.#long?.delete(first);
  }

  *[Symbol.iterator](): Iterator<[string, Value]> {
    yield* this.#short;
    for (const [first, rests] of this.#long ?? []) {
      for (const [rest, value] of rests) yield [first + rest, value];
    }
  }
}

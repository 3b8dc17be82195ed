// A map of limited size, which forgets the entry that was set longest ago. Its keys can have the names of users, which
// may be of any length, so those are limited too.

/** On average, if the map is full. A token signed with a large RSA key has about 800. */
const CHARACTERS_PER_KEY = 1024;

export class Recent<T> extends Map<string, T> {
  readonly #most: number;
  #characters = 0;

  constructor(most: number) {
    super();
    this.#most = most;
  }

  override set(key: string, value: T): this {
    this.delete(key);
    const mostCharacters = this.#most * CHARACTERS_PER_KEY - key.length;
    while (this.size > 0 && (this.size >= this.#most || this.#characters > mostCharacters))
      this.delete(this.keys().next().value!);
    this.#characters += key.length;
    return super.set(key, value);
  }

  override delete(key: string): boolean {
    const wasThere = super.delete(key);
    if (wasThere) this.#characters -= key.length;
    return wasThere;
  }

  override clear(): void {
    this.#characters = 0;
    super.clear();
  }
}
